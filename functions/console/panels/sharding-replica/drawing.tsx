/**
 * @module
 * Draws the shards side by side, each with its slots as dots, its carts, and its replica below.
 */
import { colourOf } from "../../view/colours.ts";
import { Dots, Frame, Label, Line, Picture, Shape, WIDTH } from "../../view/drawing-parts.tsx";
import type { Cart } from "./scenario.ts";
import { isBehind, lagInWords, lagOf, type Shard } from "./shards.ts";

interface ShardsDrawingProps {
  readonly shards: readonly Shard[];
  readonly carts: readonly Cart[];
}

const DOT = 9;
const SLOTS_A_DOT = 8;

export function ShardsDrawing({ shards, carts }: ShardsDrawingProps) {
  const names = shards.map(({ id }) => id);
  const step = WIDTH / Math.max(1, shards.length);
  const [width, middle] = [step - 8, step / 2];
  const columns = Math.max(1, Math.floor((width - 8) / DOT));
  const column = (shard: Shard, place: number) => {
    const { id, slots, replicas, state } = shard;
    const isUsed = slots > 0 || state === "joining";
    const colour = isUsed ? colourOf(names, id) : "var(--line)";
    const runs = [[Math.round(slots / SLOTS_A_DOT), colour]] as const;
    const lag = isBehind(shard) ? lagInWords(lagOf(shard)) : null;
    const copy = { colour: lag ? null : colour, text: "replica", small: lag ?? "in sync" };
    return (
      <g key={id} transform={`translate(${place * step} 2)`}>
        <Frame box={[4, 0, width, 190]} colour={colour} />
        <Label at={[middle, 20]} is="middle strong" text={id} />
        <Dots at={[middle - ((columns - 1) * DOT) / 2, 36]} {...{ columns, runs }} step={DOT} />
        {!isUsed && <Label at={[middle, 100]} is="middle soft" text="not in use" />}
        {isUsed && replicas.length > 0 && (
          <>
            <Line from={[middle, 190]} to={[middle, 212]} colour={colour} isDashed={lag !== null} />
            <Shape at={[middle, 234]} size={[width, 44]} {...copy} />
          </>
        )}
      </g>
    );
  };
  const placed = carts.filter(({ shard }) => names.includes(shard ?? ""));
  const perRow = Math.max(1, Math.floor(width / 27));
  const disc = (cart: Cart) => {
    const place = placed.filter(({ shard }) => shard === cart.shard).indexOf(cart);
    const x =
      names.indexOf(cart.shard ?? "") * step + 4 + (width / perRow) * ((place % perRow) + 0.5);
    const look = { colour: colourOf(names, cart.shard), text: cart.customer.charAt(0) };
    return (
      <Shape key={cart.key} at={[x, 104 + 24 * Math.floor(place / perRow)]} size={11} {...look} />
    );
  };
  const description = shards.map(
    (one) => `${one.id}: ${one.slots} slots, replica ${lagInWords(lagOf(one))}`,
  );
  return (
    <>
      <Picture height={262} description={["The shards", ...description]}>
        {shards.map(column)}
        {placed.map(disc)}
      </Picture>
      <small>A letter is a cart. A dot is 8 of the 1,024 hash slots.</small>
    </>
  );
}
