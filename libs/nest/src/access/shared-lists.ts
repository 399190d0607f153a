/**
 * Decides who may use a shared list. A token cannot decide this, because a member must lose access before the token expires. The
 * list's policy may have to look up the members, so this check is asynchronous, unlike that of policy.ts.
 */
import { defer, first, map, type Observable, of } from 'rxjs';
import { inCallerContext } from '@app/caller-context';
import { observableOf, withDeadline } from '@app/circuit';
import { type Principal, type RowKey, sharedListOf, TriptychError } from '@app/contracts';
import type { ClientEnvironment, ScopedContext } from '@app/services';
import { ANYONE } from './caller.js';
import { accessDenied } from './policy.js';

/** Decides which users may read or write a shared list. */
export interface SharedListPolicy {
  /**
   * Called for each request of a device, and before each event of a stream. Only `true` grants access. If the method fails or
   * misses the request's deadline, the request fails and changes nothing.
   * @param group the id of the list's owner, such as a family: `userId` in a path, and `user` in a service call
   */
  mayAccess(principal: Principal, action: 'read' | 'write', group: string): boolean | Promise<boolean> | Observable<boolean>;
}

/** Without `principalOf`, all callers have the name `anonymous`, which a policy could take for a user's. */
export const forKnownCallers = (policy: SharedListPolicy): SharedListPolicy => ({
  mayAccess(principal, action, group) {
    if (principal !== ANYONE.principal) return policy.mayAccess(principal, action, group);
    throw new TriptychError('ACCESS_DENIED', 'a shared list must know its caller: give TriptychModule the option principalOf');
  },
});

/** The metadata key of a controller whose `userId` is a group, and whose routes all consult the list's policy. */
export const SERVES_SHARED_LIST = Symbol.for('triptych.serves-shared-list');

export class SharedLists {
  /** The policy of each list, by its stored name. A list without a policy is closed to all devices. */
  readonly policies = new Map<string, SharedListPolicy>();
  /** The class of each of those policies. */
  readonly policyClasses = new Map<string, unknown>();

  constructor(private readonly environment: Pick<ClientEnvironment, 'clock' | 'settings'>) {}

  /**
   * Emits once if the caller may access the row. Cold. A grant is cached for the request, but a context without a scope is
   * checked every time. Errors: ACCESS_DENIED, REQUEST_INVALID, DEADLINE_EXCEEDED, and those of the policy.
   */
  check(action: 'read' | 'write', row: RowKey, context: ScopedContext): Observable<unknown> {
    const { principal, scope } = context;
    const { clock, settings } = this.environment;
    return defer(() => {
      if (principal.kind !== 'device') return of(null);
      const shared = sharedListOf(row);
      if (shared === null) throw new TriptychError('REQUEST_INVALID', 'user: must be the id of a group');
      const granted = scope?.valueFor(this, () => new Set<string>());
      const key = `${action} ${row.row} ${principal.name}`;
      if (granted?.has(key) === true) return of(null);
      // A stream has no deadline.
      const deadlineMs =
        context.deadlineMs < Infinity ? context.deadlineMs : clock.monotonicMs() + settings.current.requestTimeoutMs;
      return observableOf(this.policies.get(shared.list)?.mayAccess(principal, action, shared.group)).pipe(
        inCallerContext,
        first(null, false),
        withDeadline(clock, deadlineMs),
        map((verdict) => {
          if (verdict !== true) throw accessDenied(principal, action);
          return granted?.add(key);
        }),
      );
    });
  }
}
