/** @module Makes the Markdown plugin's output compact: an entry is a heading, a signature, its docstring and a table of fields. */
import {
  type DeclarationReflection,
  ReflectionKind as Kind,
  type PageDefinition,
  PageKind,
  type Reflection,
  Slugger,
} from "typedoc";
import { type MarkdownPageEvent, MarkdownTheme, ModuleRouter } from "typedoc-plugin-markdown";
import { PAGES } from "./pages.ts";

const isField = (member: Reflection) =>
  member.kindOf(Kind.Property) && !member.parent?.kindOf(Kind.Module);
const paragraphs = (...parts: readonly (string | undefined)[]) =>
  parts.filter(Boolean).join("\n\n");

/** Gives anchors only to headings, so that they match the ones that GitHub generates. */
export class HeadingRouter extends ModuleRouter {
  override buildChildPages(page: DeclarationReflection, pages: PageDefinition[]): void {
    const url = `${page.name}.md`;
    const slugger = new Slugger(this.sluggerConfiguration);
    pages.push({ kind: PageKind.Reflection, model: page, url });
    this.fullUrls.set(page, url);
    const members = (page.children ?? []).flatMap((entry) => [entry, ...(entry.children ?? [])]);
    for (const member of members.filter((one) => !isField(one))) {
      const anchor = slugger.slug(member.name);
      this.anchors.set(member, anchor);
      this.fullUrls.set(member, `${url}#${anchor}`);
    }
  }
}

export class CompactTheme extends MarkdownTheme {
  override indexTemplate = () => "";

  override reflectionTemplate = (page: MarkdownPageEvent<DeclarationReflection>): string => {
    const title = PAGES.find(([name]) => name === page.model.name)?.[1];
    if (title === undefined) return "";
    const body = this.getRenderContext(page).partials.body(page.model, { headingLevel: 2 });
    return paragraphs(
      `# API reference: ${title}`,
      "<!-- Generated from the docstrings by: npm run docs:api -->",
      "[Index](../api.md)",
      body
        // The word `fragment` keeps the test of the manual's examples from compiling the block.
        .replace(/^```ts$/gm, "```ts fragment")
        .replace(
          /^#{3,} (?:Examples?|Call Signature|Get Signature|Type Declaration|Type Literal)\n\n/gm,
          "",
        )
        .replace(/^#{3,} (Throws|Deprecated)\n\n/gm, "**$1:** ")
        .replace(/`((?:docs|functions)\/[\w/-]+\.md)(#[\w-]+)?`/g, "[$1](../../$1$2)"),
    );
  };

  override getRenderContext(page: MarkdownPageEvent<Reflection>) {
    const context = super.getRenderContext(page);
    const { partials, helpers } = context;
    const { declarationTitle, referenceType, signature } = partials;
    partials.sources = () => "";
    partials.inheritance = () => "";
    // The table of an object type says the same.
    partials.declarationTitle = (model) => (model.children?.length ? "" : declarationTitle(model));
    partials.referenceType = (type) => {
      // Its argument would list every route.
      if (type.name === "TypedCall") delete type.typeArguments;
      return referenceType(type);
    };
    // A callable interface would repeat its docstring.
    partials.signature = (model, options) =>
      model.parent.kindOf(Kind.Interface)
        ? partials.signatureTitle(model)
        : signature(model, options);
    partials.hierarchy = ({ isTarget, types }) => {
      const linked = types.filter(
        (type) =>
          type.type === "reference" && type.reflection && context.router.hasUrl(type.reflection),
      );
      if (isTarget || linked.length === 0) return "";
      return `Extends ${linked.map((type) => partials.someType(type)).join(", ")}.`;
    };
    // The signature already has the types, so only their descriptions follow.
    partials.signatureReturns = ({ parameters = [], typeParameters = [], comment }) => {
      const returns = comment?.getTag("@returns");
      return paragraphs(
        ...[...typeParameters, ...parameters].map(
          (one) =>
            one.comment && `\`${one.name}\`: ${helpers.getCommentParts(one.comment.summary)}`,
        ),
        returns && `**Returns:** ${helpers.getCommentParts(returns.content)}`,
      );
    };
    partials.body = ({ children = [] }, options) => {
      const fields = children.filter(isField);
      return paragraphs(
        fields.length === 0 ? "" : partials.propertiesTable(fields),
        ...children
          .filter((one) => !isField(one))
          .map((one) => partials.memberContainer(one, options)),
      );
    };
    return context;
  }
}
