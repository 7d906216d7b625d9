/**
 * The one place that calls the REST API.
 *
 * A refusal of the service and a service that cannot be reached are different things to the person in front of the page,
 * so they are different errors here.
 */

/** Where the API lives, below the page's own origin. */
export const API = '/api/v1';

/** How long a request may take before the page gives up, in milliseconds. Changes with `?wait=` state their own. */
export const REQUEST_TIMEOUT_MS = 15_000;

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** One request: what an action sends. */
export interface Request {
  method: Method;
  path: string;
  body?: unknown;
  /** In place of a body: text as it is. */
  text?: string;
  timeoutMs?: number;
}

/** The service answered that it will not: its own words, with the Win32 code. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    readonly code: number | null,
    readonly symbol: string,
    message: string,
    readonly facts: Record<string, unknown>,
  ) {
    super(message);
    this.name = 'Refusal';
  }
}

/** Nothing answered, or not in time. */
export class Unreachable extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'Unreachable';
  }
}

/** Who answers in place of the service while a simulation is shown. */
export const proxy: { answer: ((request: Request) => Promise<unknown>) | null } = { answer: null };

/** Sends one request and gives the JSON of the answer (null for an empty one). Throws Refusal or Unreachable. */
export async function send(request: Request, fetcher: typeof fetch = fetch): Promise<unknown> {
  if (proxy.answer !== null) return proxy.answer(request);
  const limit = request.timeoutMs ?? REQUEST_TIMEOUT_MS;
  let answer: Response;
  let body: string;
  try {
    answer = await fetcher(API + request.path, {
      method: request.method,
      headers: headersOf(request),
      body: request.text ?? (request.body === undefined ? undefined : JSON.stringify(request.body)),
      signal: AbortSignal.timeout(limit),
    });
    body = await answer.text();
  } catch (error) {
    const late = error instanceof DOMException && error.name === 'TimeoutError';
    throw new Unreachable(
      late
        ? `No answer within ${limit / 1000} s. The change may still happen: watch the events.`
        : 'The cluster service cannot be reached. Is the lab still running?',
    );
  }
  const json = parse(body);
  if (answer.ok) return json;
  throw refusal(answer.status, json, body);
}

/** Sends a request that is answered bit by bit, with server-sent events. Ends when `signal` says so, and so does what it has begun. */
export async function* listen(request: Request, signal: AbortSignal): AsyncGenerator<{ kind: string; data: unknown }> {
  const answer = await fetch(API + request.path, {
    method: request.method,
    headers: headersOf(request),
    body: JSON.stringify(request.body),
    signal,
  });
  if (!answer.ok || answer.body === null) {
    const body = await answer.text();
    throw refusal(answer.status, parse(body), body);
  }
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ''; ;) {
    const { done, value } = await reader.read();
    if (done) return;
    const events = (text + value).split('\n\n');
    text = events.pop() ?? '';
    for (const event of events) {
      const [, kind, data] = /^event: ?(.*)\ndata: ?(.*)$/m.exec(event) ?? [];
      if (kind !== undefined && data !== undefined) yield { kind, data: parse(data) };
    }
  }
}

let key = '';

/** From here on changes are sent with the key of the page. */
export function useKey(given: string): void {
  key = given;
}

function headersOf(request: Request): Record<string, string> {
  const headers: Record<string, string> = {};
  if (request.text !== undefined) headers['content-type'] = 'text/plain';
  else if (request.body !== undefined) headers['content-type'] = 'application/json';
  if (request.method !== 'GET' && key !== '') headers['x-wolfden-key'] = key;
  return headers;
}

/** GET, for short. */
export const get = (path: string, fetcher?: typeof fetch): Promise<unknown> => send({ method: 'GET', path }, fetcher);

/** A name as a part of a path. */
export const part = (name: string): string => encodeURIComponent(name);

function parse(body: string): unknown {
  if (body === '') return null;
  try {
    return JSON.parse(body);
  } catch {
    return null;
  }
}

function refusal(status: number, json: unknown, body: string): Refusal {
  const error = (json as { error?: Record<string, unknown> } | null)?.error;
  const facts = error?.facts;
  return new Refusal(
    status,
    typeof error?.code === 'number' ? error.code : null,
    typeof error?.name === 'string' ? error.name : `HTTP ${status}`,
    typeof error?.message === 'string' ? error.message : body.slice(0, 300) || 'The service gave no reason.',
    typeof facts === 'object' && facts !== null ? (facts as Record<string, unknown>) : {},
  );
}
