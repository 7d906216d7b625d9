/** The trace of one resource, from all nodes, for as long as its page is open. */
import { errorText } from '../api/error-text';
import { encodeSegment, get } from '../api/client';
import type { Trace, TraceRecord } from '../api/types';
import { buildTree, groupFindings, latestFailure, mergeRecords } from './trace-model';

/** The trace is polled, because a stream from a frozen node would stay open and silent. */
const POLL_MS = 500;
const MAX_RECORDS = 10_000;

export class FollowedTrace {
  records = $state.raw<readonly TraceRecord[]>([]);
  /** The nodes that did not answer the last request. */
  silent = $state.raw<readonly string[]>([]);
  isLoaded = $state(false);
  problem = $state<string | null>(null);

  roots = $derived(buildTree(this.records));
  failure = $derived(latestFailure(this.roots));
  findings = $derived(groupFindings(this.records));

  /** Follows the resource with this name or id until the returned function is called. */
  follow(resource: string): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let cursor = '';
    let isStopped = false;

    const poll = async () => {
      try {
        const trace = (await get(
          `/resources/${encodeSegment(resource)}/trace?after=${encodeURIComponent(cursor)}`,
        )) as Trace;
        cursor = trace.Cursor;
        if (trace.Records.length > 0)
          this.records = mergeRecords(this.records, trace.Records, MAX_RECORDS);
        this.silent = trace.Silent;
        this.isLoaded = true;
        this.problem = null;
      } catch (error) {
        this.problem = errorText(error);
      }
      if (!isStopped) timer = setTimeout(() => void poll(), POLL_MS);
    };

    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }
}
