/** Implements the HTTP port with `fetch` and an optional bearer token. A rejected token is refreshed once per request. */
import type { Cancel, ClientClock, HttpAnswer, HttpRequest, HttpResult } from './core/index.js';
import { type FetchLike, type FetchResponse, platform } from './platform.js';
import type { ClientPorts, StreamHandlers } from './ports.js';
import { ANOTHER_HOLDER, type TokenSource } from './token-holder.js';

const TOKEN_MS = 5_000;

type StreamResult = HttpResult | 'unreadable' | null;
type Ended = (result: StreamResult) => void;

interface Rejected {
  readonly bearer: string | null | undefined;
  readonly response: FetchResponse;
}

export function fetchHttp(
  urls: readonly string[],
  fetch: FetchLike,
  clock: ClientClock,
  tokenSource: TokenSource = () => null,
): ClientPorts['http'] {
  let token: Promise<string | null | undefined> | null = null;
  /** Undefined until a response has shown it. React Native's `fetch` cannot, and does not resolve while a stream is open. */
  let canStream: boolean | undefined;
  /** Ends each stream that is open. */
  const streams = new Set<Ended>();

  const askToken = (): NonNullable<typeof token> => {
    const asked = Promise.resolve().then(tokenSource);
    const forget = (): void => {
      if (token === asked) token = null;
    };
    // A token request that hangs must not block all later requests.
    const cancel = clock.after(TOKEN_MS, forget);
    asked.then(cancel, () => {
      cancel();
      forget();
    });
    return asked;
  };

  /** @param rejected the first attempt of this request */
  const ask = async (gateway: number, request: HttpRequest, signal: unknown, rejected?: Rejected): Promise<FetchResponse> => {
    const { path, ...init } = request;
    const used = token || (token = askToken());
    const bearer = await used.catch((error) => {
      if (error === ANOTHER_HOLDER) throw error;
      throw { cause: { code: NOT_SENT }, message: `the token function failed: ${error && error.message}` };
    });
    if (rejected && rejected.response.status === 403 && bearer === rejected.bearer) return rejected.response;
    const headers = { ...request.headers };
    if (bearer) headers['authorization'] = `Bearer ${bearer}`;
    if (init.body !== undefined) headers['content-type'] = 'application/json';
    const response = await fetch(urls[gateway] + path, { ...init, headers, signal });
    const { status } = response;
    // Nest responds with 403 if a guard returns false, as many do for an expired token.
    if ((status !== 401 && status !== 403) || rejected) return response;
    if (token === used) token = null;
    // A custom route, which alone sets `redirect`, may have had an effect before it denied access.
    return status === 403 && init.redirect && /^P[OA]/.test(init.method)
      ? response
      : ask(gateway, request, signal, { bearer, response });
  };

  const start = (
    gateway: number,
    request: HttpRequest,
    read: (response: FetchResponse) => Promise<StreamResult>,
    done: Ended,
  ): Cancel => {
    const controller = platform.AbortController && new platform.AbortController();
    let isOver = false;
    const end: Ended = (result) => {
      if (!isOver) done(result);
    };
    ask(gateway, request, controller && controller.signal)
      .then(read)
      .then(end, (error) =>
        end(
          error === ANOTHER_HOLDER
            ? error
            : { kind: isNotSent(error) ? 'not-sent' : 'lost', reason: String(error && error.message) },
        ),
      );
    return () => {
      isOver = true;
      if (controller) controller.abort();
    };
  };

  const inspected = (response: FetchResponse): FetchResponse => {
    if (response.status === 200 && !canStream) canStream = isReadable(response);
    if (canStream === false) streams.forEach((end) => end('unreadable'));
    return response;
  };

  return {
    send: (gateway, request, done) => start(gateway, request, (response) => whole(inspected(response)), done as Ended),
    open: (gateway, request, handlers) => {
      const stop = (): void => {
        streams.delete(end);
        cancel();
      };
      const end: Ended = (result) => {
        stop();
        handlers.ended(result);
      };
      const cancel =
        canStream === false
          ? clock.after(0, () => end('unreadable'))
          : start(gateway, request, (response) => pieces(inspected(response), handlers), end);
      streams.add(end);
      return stop;
    },
  };
}

const NOT_SENT = 'ECONNREFUSED';
/** Only Node reports a refused connection as such. In a browser, a failed request may still have arrived. */
const isNotSent = (error: { cause?: { code?: unknown } } | undefined): boolean =>
  !!error && !!error.cause && error.cause.code === NOT_SENT;

const isReadable = ({ body }: FetchResponse): boolean => !!body && !!body.getReader;

async function whole(response: FetchResponse): Promise<HttpAnswer> {
  return { kind: 'answer', status: response.status, headers: headersOf(response), body: await response.text() };
}

async function pieces(response: FetchResponse, handlers: StreamHandlers): Promise<StreamResult> {
  if (response.status !== 200) return whole(response);
  if (!isReadable(response)) return 'unreadable';
  handlers.opened(headersOf(response));
  const reader = response.body!.getReader();
  const decoder = new platform.TextDecoder();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return null;
    handlers.text(decoder.decode(value, { stream: true }));
  }
}

function headersOf({ headers }: FetchResponse): Record<string, string> {
  const found: Record<string, string> = {};
  headers.forEach((value, name) => (found[name] = value));
  return found;
}
