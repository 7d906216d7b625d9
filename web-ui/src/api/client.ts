/**
 * The only module that calls the REST API.
 *
 * A refusal by the service and an unreachable service mean different things to the user, so they
 * are separate errors.
 */
import type { Schemas } from './types';

/** Base path of the API on the page's origin. */
export const API = '/api/v1';

/** Default request timeout. Requests with `?wait=` set their own. */
export const REQUEST_TIMEOUT_MS = 15_000;

const GATEWAY_TIMEOUT = 504;

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface ApiRequest {
  method: Method;
  path: string;
  body?: unknown;
  /** Plain text to send instead of a JSON body. The service decodes a file. */
  text?: string | Blob;
  timeoutMs?: number;
}

/** An error response from the service, with its message and Win32 code. */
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

  /** The cluster did not confirm the change in time, but it may have taken effect. */
  get isOutcomeUnknown(): boolean {
    return this.status === GATEWAY_TIMEOUT;
  }
}

/** The request failed to connect or timed out. */
export class UnreachableError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'Unreachable';
  }
}

/** Takes the place of the service while a simulation is shown. */
export interface Simulation {
  send(request: ApiRequest): Promise<unknown>;
  /** Runs the lines of an action. Calls `onFailure` when playback reaches a failed verdict. */
  run(lines: string[], onFailure: (failure: Schemas['RefusalView']) => void): Promise<void>;
}

export const interceptor: { handler: Simulation | null } = { handler: null };

/**
 * Returns the response's JSON (null if the body is empty). Throws `Refusal` or `UnreachableError`.
 */
export async function send(request: ApiRequest, fetcher: typeof fetch = fetch): Promise<unknown> {
  if (interceptor.handler !== null) return interceptor.handler.send(request);

  const timeoutMs = request.timeoutMs ?? REQUEST_TIMEOUT_MS;
  let response: Response;
  let body: string;
  try {
    response = await fetcher(API + request.path, {
      method: request.method,
      headers: buildHeaders(request),
      body: request.text ?? (request.body === undefined ? undefined : JSON.stringify(request.body)),
      signal: AbortSignal.timeout(timeoutMs),
    });
    body = await response.text();
  } catch (error) {
    const timedOut = error instanceof DOMException && error.name === 'TimeoutError';
    throw new UnreachableError(
      timedOut
        ? `No answer within ${timeoutMs / 1000} s. The change may still happen. Check the events to see whether the change was applied.`
        : 'The cluster service cannot be reached. Is the lab still running?',
    );
  }

  const json = parseJson(body);
  if (response.ok) return json;
  throw toRefusal(response.status, json, body);
}

/**
 * Sends a request and yields the server-sent events of its response. Aborting `signal` also cancels
 * the server's work.
 */
export async function* streamEvents(
  request: ApiRequest,
  signal: AbortSignal,
): AsyncGenerator<{ kind: string; data: unknown }> {
  const response = await fetch(API + request.path, {
    method: request.method,
    headers: buildHeaders(request),
    body: JSON.stringify(request.body),
    signal,
  });
  if (!response.ok || response.body === null) {
    const body = await response.text();
    throw toRefusal(response.status, parseJson(body), body);
  }

  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let incompleteEvent = '';
  while (true) {
    const { done, value } = await reader.read();
    if (done) return;

    const events = (incompleteEvent + value).split('\n\n');
    incompleteEvent = events.pop() ?? '';
    for (const event of events) {
      const [, kind, data] = /^event: ?(.*)\ndata: ?(.*)$/m.exec(event) ?? [];
      if (kind !== undefined && data !== undefined) yield { kind, data: parseJson(data) };
    }
  }
}

let csrfToken = '';

/** Sets the CSRF token that is sent with all later non-GET requests. */
export function setCsrfToken(key: string): void {
  csrfToken = key;
}

function buildHeaders(request: ApiRequest): Record<string, string> {
  const headers: Record<string, string> = {};
  if (request.text !== undefined) headers['content-type'] = 'text/plain';
  else if (request.body !== undefined) headers['content-type'] = 'application/json';
  if (request.method !== 'GET' && csrfToken !== '') headers['x-wolfden-key'] = csrfToken;
  return headers;
}

export const get = (path: string, fetcher?: typeof fetch): Promise<unknown> =>
  send({ method: 'GET', path }, fetcher);

/** Fetches plain text from the service. Throws like `send`. */
export async function getText(path: string): Promise<string> {
  const response = await fetch(API + path, {
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  }).catch(() => {
    throw new UnreachableError('The cluster service is not responding.');
  });
  const body = await response.text();
  if (response.ok) return body;
  throw toRefusal(response.status, parseJson(body), body);
}

/** Encodes a name as a URL path segment. */
export const encodeSegment = (name: string): string => encodeURIComponent(name);

/** Returns null if the text is empty or not JSON. */
export function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return null;
  }
}

function toRefusal(status: number, json: unknown, body: string): Refusal {
  const error = (json as { Error?: Record<string, unknown> } | null)?.Error;
  const facts = error?.Facts;
  return new Refusal(
    status,
    typeof error?.Code === 'number' ? error.Code : null,
    typeof error?.Name === 'string' ? error.Name : `HTTP ${status}`,
    typeof error?.Message === 'string'
      ? error.Message
      : body.slice(0, 300) || 'The service gave no reason.',
    typeof facts === 'object' && facts !== null ? (facts as Record<string, unknown>) : {},
  );
}
