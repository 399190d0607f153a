/**
 * Merges the concurrent calls of a method. Calls are merged only within a request, because each reply depends on the request's
 * level, session and principal. The calls of a public method are also merged across requests.
 */
import { defer, map, type Observable, of, throwError } from 'rxjs';
import { type AsyncContext, captureAsyncContext } from '@app/time';
import { runningIn } from '@app/caller-context';
import { Collapser, type CollapseStatistics, deferMap, pageLookups } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import { unscoped } from './call-contexts.js';
import type { ScopedContext } from './call-scope.js';
import { callerOf, keyOf, type Step } from './call-steps.js';
import type { ClientEnvironment } from './client-environment.js';

type Fields = Readonly<Record<string, any>>;

/** The collapser passes only a context to the batch call, so the context also carries the request's other fields. */
interface BatchContext extends ScopedContext {
  readonly group: string;
  readonly others: Fields;
  /** Set only if all calls of the batch belong to one request. Any other batch runs in the async context of no caller. */
  readonly asyncContext: AsyncContext | undefined;
}

/** The reply to a batch, which all of its keys share. */
interface BatchReply {
  readonly reply: Fields;
  readonly valueOfKey: ReadonlyMap<string, unknown>;
}

const REQUEST_NUMBER = {};
let requests = 0;

export class BatchedMethod {
  readonly #collapser: Collapser<string, BatchReply>;
  readonly #batch: NonNullable<MethodDeclaration['batch']>;

  constructor(
    private readonly method: MethodDeclaration,
    { clock, name }: ClientEnvironment,
    private readonly next: Step,
  ) {
    const { keys: field, values, keysMax = pageLookups.keysMax } = (this.#batch = method.batch!);
    const send = (keys: readonly string[], merged: CallContext) => {
      const { others, scope, priority, asyncContext } = merged as BatchContext;
      const principal = method.public ? ({ kind: 'service', name } as const) : merged.principal;
      const reply$ = defer(() => next({ ...others, [field]: keys }, { ...unscoped(merged, priority), principal, scope }));
      return (asyncContext === undefined ? reply$ : runningIn(asyncContext, reply$)).pipe(
        map((reply: Fields) => {
          const valueOfKey = new Map<string, unknown>();
          for (let at = 0; at < keys.length; at++) valueOfKey.set(keys[at]!, reply[values][at]);
          return { forAllKeys: { reply, valueOfKey } };
        }),
      );
    };
    this.#collapser = new Collapser({ ...pageLookups, keysMax }, clock, send, (context) => (context as BatchContext).group);
  }

  call(request: Fields, context: ScopedContext): Observable<Fields> {
    const { keys: field, values } = this.#batch;
    const { [field]: given, ...others } = request;
    if (!Array.isArray(given)) return throwError(() => new TriptychError('REQUEST_INVALID', `${field} must be an array`));
    // The caller may reuse its array before the reply arrives.
    const keys = [...given];
    // A page may have nothing to look up, for example after a fallback. The store would reject that request.
    if (keys.length === 0 && this.method.row !== undefined)
      return of({ [values]: [], achieved: { level: others['level'] ?? 'QUORUM', fallback: false }, seen: new Uint8Array(0) });
    if (keys.length === 0) return this.next(request, context);
    const group = `${this.#sharerOf(context)} ${keyOf(others)}`;
    const { scope } = context;
    const asyncContext = scope === undefined || this.method.public ? undefined : captureAsyncContext();
    const { deadlineMs, traceId, span, priority, principal } = context;
    const joined: BatchContext = { deadlineMs, traceId, span, priority, principal, scope, group, others, asyncContext };
    return deferMap(
      () => this.#collapser.loadAll(keys, joined),
      (replies) => {
        const found: unknown[] = [];
        for (let at = 0; at < replies.length; at++) found.push(replies[at]!.valueOfKey.get(keys[at]));
        return { ...replies[0]!.reply, [values]: found };
      },
    );
  }

  statistics(): CollapseStatistics {
    return this.#collapser.statistics();
  }

  /**
   * Returns a key for the calls that may share a batch. Calls outside a request are kept apart, because their timeouts differ.
   */
  #sharerOf(context: ScopedContext): string {
    const { scope } = context;
    if (this.method.public) return scope === undefined ? 'process' : 'requests';
    return `${scope?.valueFor(REQUEST_NUMBER, () => ++requests) ?? 'process'} ${callerOf(context)}`;
  }
}
