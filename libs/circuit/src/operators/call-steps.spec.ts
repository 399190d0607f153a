import { EMPTY, NEVER, Observable, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { deferMap, deferThen } from './call-steps.js';

/** Everything a subscriber receives, in order. */
function received(source$: Observable<unknown>): unknown[] {
  const all: unknown[] = [];
  source$.subscribe({
    next: (value) => all.push(value),
    error: (error) => all.push(['error', error]),
    complete: () => all.push('end'),
  });
  return all;
}
const failing = (error: unknown) => () => throwError(() => error);
const thrower = (error: unknown) => (): never => {
  throw error;
};
const isObserved = (subject: Subject<unknown>) => subject.observed;

describe('deferMap', () => {
  it('calls once per subscriber, and maps the value', () => {
    let calls = 0;
    const mapped$ = deferMap(
      () => of(++calls),
      (value) => value * 10,
    );
    expect(calls).toBe(0);
    expect([received(mapped$), received(mapped$)]).toEqual([
      [10, 'end'],
      [20, 'end'],
    ]);
    expect(received(deferMap(() => EMPTY, String))).toEqual(['end']);
  });

  it('maps every error: of the call, of making it, and of mapping the value', () => {
    const mapError = (error: unknown) => `not ${error as string}`;
    for (const call of [failing('x'), thrower('x')]) {
      expect(received(deferMap(call, String))).toEqual([['error', 'x']]);
      expect(received(deferMap(call, String, mapError))).toEqual([['error', 'not x']]);
    }
    expect(received(deferMap(() => of(1), thrower('y'), mapError))).toEqual([['error', 'not y']]);
    expect(received(deferMap(failing('x'), String, thrower('z')))).toEqual([['error', 'z']]);
  });

  it('unsubscribes from the call when its subscriber leaves or the mapping throws', () => {
    const call = new Subject();
    deferMap(() => call, String)
      .subscribe()
      .unsubscribe();
    expect(isObserved(call)).toBe(false);
    const all = received(deferMap(() => call, thrower('x')));
    call.next(1);
    expect([all, isObserved(call)]).toEqual([[['error', 'x']], false]);
  });
});

describe('deferThen', () => {
  it("passes the first call's value to the next call, and emits what that one emits", () => {
    const first = new Subject<number>();
    const next = new Subject();
    const all = received(
      deferThen(
        () => first,
        (value) => (expect(value).toBe(1), next),
      ),
    );
    first.next(1);
    first.complete();
    expect([all, isObserved(next)]).toEqual([[], true]);
    next.next(2);
    next.complete();
    expect(all).toEqual([2, 'end']);
    expect(
      received(
        deferThen(
          () => of(1),
          (value) => of(value + 1),
        ),
      ),
    ).toEqual([2, 'end']);
  });

  it('ends with the first call if that fails or has no value', () => {
    expect(received(deferThen(() => EMPTY, of))).toEqual(['end']);
    expect(received(deferThen(failing('x'), of))).toEqual([['error', 'x']]);
    expect(received(deferThen(thrower('x'), of))).toEqual([['error', 'x']]);
    expect(received(deferThen(() => of(1), thrower('y')))).toEqual([['error', 'y']]);
    expect(received(deferThen(() => of(1), failing('z')))).toEqual([['error', 'z']]);
  });

  it('unsubscribes from whichever call is in flight', () => {
    const first = new Subject();
    const next = new Subject();
    const early = deferThen(
      () => first,
      () => NEVER,
    ).subscribe();
    early.unsubscribe();
    expect(isObserved(first)).toBe(false);
    const late = deferThen(
      () => first,
      () => next,
    ).subscribe();
    first.next(1);
    expect([isObserved(first), isObserved(next)]).toEqual([true, true]);
    late.unsubscribe();
    expect([isObserved(first), isObserved(next)]).toEqual([false, false]);
  });
});
