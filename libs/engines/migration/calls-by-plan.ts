import type { BehaviorSubject } from 'rxjs';
import type { MigrationPlan } from './migration-plan.js';

/**
 * Counts in-flight calls by the plan under which they started. A migration step waits until no call of an earlier plan remains.
 */
export class CallsByPlan {
  readonly #counts = new Map<MigrationPlan, number>();

  constructor(private readonly plan: BehaviorSubject<MigrationPlan>) {}

  get areSettled(): boolean {
    return [...this.#counts.keys()].every((plan) => plan === this.plan.value);
  }

  /** Returns a function to call exactly once, when the call has ended. */
  begin(plan: MigrationPlan): () => void {
    this.#counts.set(plan, (this.#counts.get(plan) ?? 0) + 1);
    return () => {
      const left = this.#counts.get(plan)! - 1;
      if (left > 0) this.#counts.set(plan, left);
      else this.#counts.delete(plan);
    };
  }
}
