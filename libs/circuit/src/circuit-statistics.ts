import type { Clock } from '@app/time';
import { Observable } from 'rxjs';
import { assert } from '@app/contracts';
import type { Circuit, CircuitStatistics } from './circuit.js';

/**
 * Emits a snapshot immediately, at each state change, and every `everyMs` (> 0). Completes when the circuit stops. Cold: each
 * subscription has its own timer, which unsubscribing cancels.
 */
export function watchStatistics(circuit: Circuit, clock: Clock, everyMs: number): Observable<CircuitStatistics> {
  return new Observable((subscriber) => {
    assert(everyMs > 0, `everyMs must be positive, got ${everyMs}`);
    let cancelTick = () => {};
    const emit = () => subscriber.next(circuit.statistics());
    const emitEvery = () => {
      emit();
      if (!subscriber.closed) cancelTick = clock.after(everyMs, emitEvery);
    };
    subscriber.add(() => cancelTick());
    subscriber.add(circuit.transitions$.subscribe({ next: emit, complete: () => subscriber.complete() }));
    emitEvery();
  });
}
