/**
 * Asks the lab to run `cluster arbitration test`, and keeps the reports until the page is reloaded.
 */
import { errorText } from '../../api/error-text';
import { parseJson, Refusal, streamEvents } from '../../api/client';
import type { Sequence } from './sequence';

/** The body of POST /arbitration/test. */
export interface TestRequest {
  ResourceType: string;
  Properties: string[];
  Seeds?: number;
  Seed?: number;
  TrustArbitrate: boolean;
}
export interface Finding {
  Seed: number;
  Violation: { Invariant: string };
  Scenario: string;
}
/** What the command prints with `--json`. */
export interface TestReport {
  Runs: number;
  Broken: Record<string, number | undefined>;
  Finding: Finding | null;
  Takeover: { MedianMs: number; MaxMs: number } | null;
  Limits: { LongestPauseMs: number | null; GreatestDriftPpm: number | null } | null;
  Consequence: { TwoHostsMs: number; IsSafeWithEpochs: boolean } | null;
  Sequence: Sequence;
}

const ERROR_BUSY = 170;
/** The lab notices a cancelled test a moment later, and is busy until then. */
const BUSY_RETRY_MS = 500;

const isSame = (a: TestRequest, b: TestRequest) => JSON.stringify(a) === JSON.stringify(b);

class TypeTests {
  results = $state.raw<{ request: TestRequest; report: TestReport }[]>([]);
  /** The last line of the test that is running; null if none is. */
  progress = $state<string | null>(null);
  problem = $state<string | null>(null);
  #running: AbortController | null = null;

  report(request: TestRequest): TestReport | undefined {
    return this.results.find((result) => isSame(result.request, request))?.report;
  }

  async run(request: TestRequest): Promise<void> {
    this.stop();
    this.#running = new AbortController();
    const { signal } = this.#running;
    this.results = this.results.filter((result) => !isSame(result.request, request));
    this.progress = 'Measuring the algorithm’s timing';

    try {
      const report = await this.#fetchReport(request, signal);
      this.results = [...this.results, { request, report }];
    } catch (error) {
      if (!signal.aborted) this.problem = errorText(error);
    }
    if (!signal.aborted) this.progress = null;
  }

  stop(): void {
    this.#running?.abort();
    this.progress = null;
    this.problem = null;
  }

  async #fetchReport(body: TestRequest, signal: AbortSignal): Promise<TestReport> {
    for (;;) {
      try {
        for await (const { kind, data } of streamEvents(
          { method: 'POST', path: '/arbitration/test', body },
          signal,
        )) {
          if (kind === 'report') return data as TestReport;
          if (kind === 'failed') throw new Error(failureText(String(data)));
          if (/^\d+ of \d+ /.test(String(data))) this.progress = String(data);
        }
        throw new Error('The lab stopped before the report was complete.');
      } catch (error) {
        if (!(error instanceof Refusal && error.code === ERROR_BUSY)) throw error;
        this.progress = error.message;
        await new Promise((resolve) => setTimeout(resolve, BUSY_RETRY_MS));
      }
    }
  }
}

/** With `--json`, the command's own errors are JSON too. */
const failureText = (text: string): string =>
  (parseJson(text) as { Error?: { Message?: string } } | null)?.Error?.Message ?? text;

export const typeTests = new TypeTests();
