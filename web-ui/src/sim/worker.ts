/** The web worker that runs the engine, so that long runs never block the page. */
import { errorText } from '../api/error-text';
import { compileEngine, EngineError, SimRun, type OpenRequest } from './wasm-run';
import { toBase64 } from './share-link';

export type Job =
  | { read: File[] }
  | { open: OpenRequest; endsWithScript?: boolean }
  | { perform: string[] }
  | { seek: number }
  | { get: string }
  | { call: unknown };
export type JobResult =
  | { id: number; value: unknown }
  | { id: number; error: { message: string; code: number | null; symbol: string } };

let run: SimRun | null = null;
let engine: WebAssembly.Module | null = null;

async function runJob(job: Job): Promise<unknown> {
  // engine.wasm is next to index.html, one folder above the built worker.
  // If this fails, the next job tries again.
  engine ??= await compileEngine(new URL('../engine.wasm', self.location.href));

  if ('read' in job) {
    const files = job.read.map(async (file) => ({
      name: file.name,
      content: toBase64(new Uint8Array(await file.arrayBuffer())),
    }));
    return new SimRun(engine).call({ Import: { files: await Promise.all(files), rename: false } });
  }

  if ('open' in job) {
    const opened = new SimRun(engine);
    const timeline = opened.open(job.open, job.endsWithScript);
    run = opened;
    return timeline;
  }

  if ('call' in job) return (run ??= new SimRun(engine)).call(job.call);
  if (run === null) throw new Error('No simulation is running.');
  if ('perform' in job) return run.perform(job.perform);
  if ('seek' in job) return run.seek(job.seek);
  return run.call({ Get: { path: job.get } });
}

/** Jobs run one at a time, in order of arrival. */
let queue: Promise<void> = Promise.resolve();
self.addEventListener('message', (event: MessageEvent<{ id: number; job: Job }>) => {
  const { id, job } = event.data;
  queue = queue.then(() =>
    runJob(job).then(
      (value) => self.postMessage({ id, value } satisfies JobResult),
      (error: unknown) => {
        const details =
          error instanceof EngineError
            ? { code: error.code, symbol: error.symbol }
            : { code: null, symbol: 'Not simulated' };
        self.postMessage({
          id,
          error: { message: errorText(error), ...details },
        } satisfies JobResult);
      },
    ),
  );
});
