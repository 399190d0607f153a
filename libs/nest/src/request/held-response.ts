/**
 * Holds a response while the access of its streams is checked. Nest's `@Sse` sends status 200 without waiting for an event, and an
 * EventSource reconnects after every 200. If a denial ends the stream, the client gets the error instead.
 */
import type { ServerResponse } from 'node:http';
// An application's tests may replace the global function.
import { setImmediate } from 'node:timers';
import { defer, finalize, type Observable, tap } from 'rxjs';
import { refusalOf } from '@app/http';
import { sendProblem } from './response-head.js';

const OUTPUTS = ['writeHead', 'flushHeaders', 'write', 'end'] as const;
type Outputs = Record<string, (...args: unknown[]) => unknown>;

export class HeldResponse {
  readonly #originals: Outputs = {};
  readonly #calls: { readonly name: string; readonly args: unknown[] }[] = [];
  #checkCount = 0;
  #denial: unknown;

  constructor(
    private readonly response: ServerResponse,
    private readonly traceId: string,
  ) {}

  during<T>(check$: Observable<T>): Observable<T> {
    return defer(() => {
      if (this.response.headersSent) return check$;
      if (this.#checkCount++ === 0) this.#hold();
      return check$.pipe(
        tap({ error: (error: unknown) => refusalOf(error).status < 500 && (this.#denial = error) }),
        // By the next iteration, the route has either handled the denial or ended its stream.
        finalize(() => setImmediate(() => --this.#checkCount === 0 && this.#release())),
      );
    });
  }

  #hold(): void {
    const outputs = this.response as unknown as Outputs;
    for (const name of OUTPUTS) {
      this.#originals[name] = outputs[name]!;
      outputs[name] = (...args) => (this.#calls.push({ name, args }), name === 'write' || outputs);
    }
  }

  #release(): void {
    const response = Object.assign(this.response, this.#originals);
    const calls = this.#calls.splice(0);
    const argsOf = (output: string): unknown[] | undefined => calls.find(({ name }) => name === output)?.args;
    if (this.#denial !== undefined && argsOf('flushHeaders') && argsOf('end')) {
      // The stream's headers include those of CORS.
      const headers = Object.entries(argsOf('writeHead')?.at(-1) ?? {}).filter(([name]) => !/^content-/i.test(name));
      return sendProblem(response, this.#denial, this.traceId, Object.fromEntries(headers));
    }
    try {
      for (const { name, args } of calls) response[name]!(...args);
    } catch (error) {
      // The route would have received this error, for example for writing two heads.
      response.destroy(error as Error);
    }
  }
}
