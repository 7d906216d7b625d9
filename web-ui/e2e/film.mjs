/** Records what a page shows as an animated GIF, which also plays in a README. */
import gifenc from 'gifenc';
import { PNG } from 'pngjs';

const MIN_FRAME_MS = 100;
/** A slow machine gives a film with fewer frames a second, not a longer one to encode. */
const MAX_FRAMES = 80;
const LAST_FRAME_MS = 4000;
const TRANSPARENT = 255;

/**
 * Films the page while `act` runs, in real time. Returns the bytes of the GIF and the number of its
 * frames.
 */
export async function film(page, act) {
  const session = await page.context().newCDPSession(page);
  const frames = [];
  const takeFrame = async () =>
    frames.push({ at: Date.now(), png: await page.screenshot({ animations: 'disabled' }) });
  session.on('Page.screencastFrame', ({ data, sessionId }) => {
    frames.push({ at: Date.now(), png: Buffer.from(data, 'base64') });
    // The browser sends further frames only as earlier ones are acknowledged.
    setTimeout(
      () => session.send('Page.screencastFrameAck', { sessionId }).catch(() => undefined),
      MIN_FRAME_MS,
    );
  });
  await takeFrame();
  await session.send('Page.startScreencast', { format: 'png' });
  try {
    await act();
  } finally {
    await session.detach();
  }
  await takeFrame();

  const intervalMs = Math.max(MIN_FRAME_MS, (frames.at(-1).at - frames[0].at) / MAX_FRAMES);
  const slot = (frame) => Math.floor((frame.at - frames[0].at) / intervalMs);
  const kept = frames.filter(
    (frame, i) => i === 0 || i === frames.length - 1 || slot(frame) > slot(frames[i - 1]),
  );
  return { gif: encode(kept), frameCount: kept.length };
}

/** All frames share one palette, and each leaves transparent what has not changed. */
function encode(frames) {
  const pixels = (frame) => new Uint8Array(PNG.sync.read(frame.png).data);
  const { width, height } = PNG.sync.read(frames[0].png);
  const samples = [frames[0], frames[frames.length >> 1], frames.at(-1)].map(pixels);
  const palette = gifenc.quantize(new Uint8Array(Buffer.concat(samples)), TRANSPARENT);
  const encoder = gifenc.GIFEncoder();
  let previous = null;
  for (const [i, frame] of frames.entries()) {
    const colours = gifenc.applyPalette(pixels(frame), palette);
    if (colours.length !== width * height)
      throw new Error('the window changed its size during the film');
    const changes = colours.map((colour, at) => (colour === previous?.[at] ? TRANSPARENT : colour));
    encoder.writeFrame(changes, width, height, {
      palette: i === 0 ? [...palette, ...Array(256 - palette.length).fill([0, 0, 0])] : undefined,
      delay: i + 1 < frames.length ? Math.max(20, frames[i + 1].at - frame.at) : LAST_FRAME_MS,
      transparent: true,
      transparentIndex: TRANSPARENT,
      dispose: 1,
    });
    previous = colours;
  }
  encoder.finish();
  return encoder.bytes();
}
