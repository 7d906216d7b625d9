/** The engine's own thread: long runs never hold up the page. */
import { forecast } from './forecast';
import { EngineError, Run, type Opening } from './run';
import { base64 } from './share';

export type Job =
  | { read: File[] }
  | { open: Opening }
  | { act: string[] }
  | { go: number }
  | { get: string }
  | { forecast: { state: string; seed: number; acts: string[] } };
export type Answer =
  { id: number; value: unknown } | { id: number; error: { message: string; code: number | null; symbol: string } };

let run: Run | null = null;
let module: Promise<WebAssembly.Module> | null = null;

async function work(job: Job): Promise<unknown> {
  // It lies beside the page, two steps above this file.
  module ??= WebAssembly.compileStreaming(fetch(new URL('../engine.wasm', self.location.href)));
  const engine = await module;
  if ('forecast' in job) return forecast(new Run(engine), job.forecast);
  if ('read' in job) {
    const files = job.read.map(async (file) => ({
      name: file.name,
      content: base64(new Uint8Array(await file.arrayBuffer())),
    }));
    return new Run(engine).ask({ Read: { files: await Promise.all(files), rename: false } });
  }
  if ('open' in job) {
    const opened = new Run(engine);
    const course = opened.open(job.open);
    run = opened;
    return course;
  }
  if (run === null) throw new Error('Nothing is simulated.');
  if ('act' in job) return run.act(job.act);
  if ('go' in job) return run.go(job.go);
  return run.ask({ Get: { path: job.get } });
}

/** One after the other, in the order in which they came. */
let queue: Promise<void> = Promise.resolve();
self.addEventListener('message', (event: MessageEvent<{ id: number; job: Job }>) => {
  const { id, job } = event.data;
  queue = queue.then(() =>
    work(job).then(
      (value) => self.postMessage({ id, value } satisfies Answer),
      (error: unknown) => {
        const known =
          error instanceof EngineError
            ? { code: error.code, symbol: error.symbol }
            : { code: null, symbol: 'Not simulated' };
        self.postMessage({
          id,
          error: { message: error instanceof Error ? error.message : String(error), ...known },
        } satisfies Answer);
      },
    ),
  );
});
