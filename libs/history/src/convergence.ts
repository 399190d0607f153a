import type { Violation } from './violation.js';

/**
 * Checks that all replicas hold the same row, and so the same order. Call it after recovery, once nothing is in flight.
 * @param replicas the state of each replica, by user and then by replica name
 */
export function checkConvergence(
  replicas: ReadonlyMap<string, ReadonlyMap<string, { readonly digest: string; readonly films: readonly string[] }>>,
): Violation[] {
  const violations: Violation[] = [];
  for (const [user, held] of replicas) {
    const [first, ...others] = held;
    for (const [name, state] of others) {
      if (state.films.join() !== first![1].films.join()) {
        violations.push({
          rule: 'order-differs',
          what: `${user}: ${first![0]} shows ${first![1].films.join()}, ${name} ${state.films.join()}`,
          operations: [],
        });
      } else if (state.digest !== first![1].digest) {
        violations.push({
          rule: 'replicas-differ',
          what: `${user}: ${first![0]} and ${name} show the same list, but their rows differ`,
          operations: [],
        });
      }
    }
  }
  return violations;
}
