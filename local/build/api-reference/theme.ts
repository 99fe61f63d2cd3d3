/** @module Makes the Markdown plugin's output compact: an entry is a heading, a signature, its docstring and a table of fields. */
import {
  type DeclarationReflection,
  ReflectionKind as Kind,
  type PageDefinition,
  PageKind,
  type Reflection,
  Slugger,
} from "typedoc";
import {
  type MarkdownPageEvent,
  MarkdownTheme,
  type MarkdownThemeContext,
  ModuleRouter,
} from "typedoc-plugin-markdown";
import { PAGES } from "./pages.ts";

const isField = (member: Reflection) =>
  member.kindOf(Kind.Property) && !member.parent?.kindOf(Kind.Module);
const paragraphs = (...parts: readonly (string | undefined)[]) =>
  parts.filter(Boolean).join("\n\n");

/** Distinguishes exports that share a name. */
function headingSuffix({ name, kind }: Reflection): string {
  if (name === "Limiter" && kind === Kind.Interface) return " (from createLimiter)";
  return name === "StreamMonitor" && kind === Kind.Class ? " (with webhooks)" : "";
}

/** Gives anchors only to headings, so that they match the ones that GitHub generates. */
export class HeadingRouter extends ModuleRouter {
  override buildChildPages(page: DeclarationReflection, pages: PageDefinition[]): void {
    const url = `${page.name}.md`;
    const slugger = new Slugger(this.sluggerConfiguration);
    pages.push({ kind: PageKind.Reflection, model: page, url });
    this.fullUrls.set(page, url);
    const members = (page.children ?? []).flatMap((entry) => [entry, ...(entry.children ?? [])]);
    for (const member of members.filter((one) => !isField(one))) {
      const anchor = slugger.slug(member.name + headingSuffix(member));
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
        .replace(/^#{3,} Throws\n\n/gm, "**Throws:** ")
        .replace(/`((?:docs|functions)\/[\w/-]+\.md)(#[\w-]+)?`/g, "[$1](../../$1$2)"),
    );
  };

  override getRenderContext(page: MarkdownPageEvent<Reflection>) {
    const context = super.getRenderContext(page);
    const { partials, helpers } = context;
    const { declarationTitle, memberTitle, referenceType, signature } = partials;
    partials.sources = () => "";
    partials.inheritance = () => "";
    partials.memberTitle = (model) => memberTitle(model) + headingSuffix(model);
    partials.declarationTitle = (model) => {
      // The table of an object type says the same.
      if (model.children?.length) return "";
      const title = declarationTitle(model);
      // The docstring of a conditional type is clearer than its definition.
      return model.type?.type === "conditional" ? title.replace(/(?<=\\>) = .*/s, "") : title;
    };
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
    partials.body = ({ name, children = [] }, options) => {
      if (name === "Operations") return routeList(context, children);
      const fields = children.filter(isField);
      return paragraphs(
        fields.length === 0 ? "" : fieldTable(context, fields),
        ...children
          .filter((one) => !isField(one))
          .map((one) => partials.memberContainer(one, options)),
      );
    };
    return context;
  }
}

/** A table cell cannot hold a code block, so examples follow the table. */
function fieldTable(
  { partials, helpers }: MarkdownThemeContext,
  fields: DeclarationReflection[],
): string {
  const examples = fields.flatMap(({ name, comment }) =>
    (comment?.getTags("@example") ?? []).map(({ content }) =>
      paragraphs(`Example of \`${name}\`:`, helpers.getCommentParts(content)),
    ),
  );
  for (const { comment } of fields) comment?.removeTags("@example");
  return paragraphs(partials.propertiesTable(fields), ...examples);
}

/** Shows each route's input, and leaves its results to the OpenAPI document. */
function routeList({ helpers }: MarkdownThemeContext, routes: DeclarationReflection[]): string {
  const fieldsOf = (one: DeclarationReflection | undefined) =>
    (one?.type?.type === "reflection" && one.type.declaration.children) || [];
  return routes
    .flatMap((route) => [
      `- \`${route.name}\`: ${helpers.getCommentParts(route.comment?.summary ?? [])}`,
      ...fieldsOf(fieldsOf(route).find(({ name }) => name === "input")).map(
        ({ name, flags, type }) => `  - \`${name}${flags.isOptional ? "?" : ""}: ${type}\``,
      ),
    ])
    .join("\n");
}
