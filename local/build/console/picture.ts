/**
 * @module
 * Records the animated GIF in README.md from the console's first page, while `npm start` is running. The optional
 * argument is the stack's data folder (default: `.local`).
 *
 * Each frame is shown for as long as it was on the page, so a busy machine produces fewer frames rather than a faster
 * animation.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import sharp from "sharp";
import { DATA_DIR, ROOT } from "../../command-support/install-location.ts";
import { readStack } from "../../stack/stack-file.ts";
import { launchBrowser } from "../../testing/processes/browser.ts";

const PATH = join(ROOT, "docs", "console.gif");
const BYTES_MAX = 1_000_000;
const FRAME_MS = 125;
const LAST_FRAME_MS = 1_500;
/** Time for the timeline to fill before the recording starts. */
const WARM_UP_MS = 14_000;
const BEFORE_KILL_MS = 2_000;
const AFTER_KILL_MS = 2_500;

const stack = readStack(process.argv[2] ?? DATA_DIR);
if (stack === null) throw new Error("No stack is running. Start one with npm start.");
const browser = await launchBrowser();
const page = await browser.newPage({ viewport: { width: 1200, height: 700 } });
await page.goto(`${stack.url}/#key=${stack.key}`);
await page.getByText(/\d confirmed writes/).waitFor();
await sleep(WARM_UP_MS);
const clip = await page.locator(".first-act").boundingBox();
if (clip === null)
  throw new Error(
    "The console's first page has no .first-act element to record. Update the selectors in picture.ts.",
  );

let isFinished = false;
const kill = async () => {
  await sleep(BEFORE_KILL_MS);
  // Use the keyboard, so that the focus ring shows which button is pressed.
  await page.getByRole("button", { name: "Kill a database" }).press("Enter", { delay: FRAME_MS });
  await page.getByText(/is dead\. [\d,]+ confirmed writes, 0\slost/).waitFor();
  await sleep(AFTER_KILL_MS);
};
const killed = kill().finally(() => (isFinished = true));

let frames: { readonly png: Buffer; readonly atMs: number }[] = [];
while (!isFinished) {
  const atMs = performance.now();
  const [png] = await Promise.all([page.screenshot({ clip }), sleep(FRAME_MS)]);
  frames.push({ png, atMs });
}
await killed;
await page.getByRole("button", { name: "Repair everything" }).click();
await page.getByText("All stores are up").waitFor();
await browser.close();

let gif = await encodeGif(frames);
while (gif.length >= BYTES_MAX) {
  frames = frames.filter((_, index) => index % 2 === 0);
  gif = await encodeGif(frames);
}
await writeFile(PATH, gif);
process.stdout.write(`${PATH}: ${frames.length} frames, ${gif.length} bytes\n`);

function encodeGif(selectedFrames: typeof frames): Promise<Buffer> {
  const pngs = selectedFrames.map(({ png }) => png);
  const delay = selectedFrames.map(({ atMs }, index) =>
    Math.round((selectedFrames[index + 1]?.atMs ?? atMs + LAST_FRAME_MS) - atMs),
  );
  return sharp(pngs, { join: { animated: true } })
    .gif({ delay, colours: 128, dither: 0, interFrameMaxError: 8 })
    .toBuffer();
}
