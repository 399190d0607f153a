import { InvariantViolation } from '@app/contracts';
import * as fc from 'fast-check';
import { NEVER, Observable, defer, firstValueFrom, of, retry, take, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { Diary, FakeCall } from '../testing/fake-call.js';
import { marbles } from '../testing/marbles.js';
import { RequestCache } from './request-cache.js';

function scene(cache = new RequestCache<string>()) {
  const call = new FakeCall();
  const ask = (key = 'film 7') => new Diary(cache.get(key, () => call.call$));
  return { cache, call, ask };
}

describe('a request cache', () => {
  it('calls once, and shares the answer with early and late callers', () => {
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const cache = new RequestCache<string>();
      const film$ = cold('   ---a-b|     ');
      const once = '         ^-----!     ';
      const first = '        ---a-b|     ';
      const second = '       ----ab|     ';
      const third = '        -------(ab|)';
      expectObservable(cache.get('film 7', () => film$)).toBe(first);
      expectObservable(
        cache.get('film 7', () => film$),
        '----^',
      ).toBe(second);
      expectObservable(
        cache.get('film 7', () => film$),
        '-------^',
      ).toBe(third);
      expectSubscriptions(film$.subscriptions).toBe(once);
    });
  });

  it('is cold, and calls once per key', () => {
    const { cache, call, ask } = scene();
    cache.get('film 7', () => call.call$);
    expect(call.subscriptions).toBe(0);
    ask('film 7');
    ask('film 8');
    expect(call.subscriptions).toBe(2);
    expect(cache.statistics()).toEqual({ asked: 2, called: 2 });
  });

  it('passes an error to those who wait for it, and does not keep it', () => {
    const { call, ask } = scene();
    const waiting = [ask(), ask()];
    call.fail();
    expect(waiting.map(({ lines }) => lines)).toEqual([['dependency failed'], ['dependency failed']]);
    const later = ask();
    call.answer('film');
    expect(later.lines).toEqual(['film', 'complete']);
    expect(call.subscriptions).toBe(2);
  });

  it('makes a new call for a retry from within the error handler', () => {
    const cache = new RequestCache<string>();
    const [first, second] = [new FakeCall(), new FakeCall()];
    const calls = [first, second];
    const ask = () =>
      defer(() => {
        const { call$ } = calls.shift()!;
        return cache.get('film 7', () => call$);
      });
    const retried = new Diary(ask().pipe(retry(1)));
    first.fail();
    const another = new Diary(cache.get<string>('film 7', () => NEVER));
    second.answer('film');
    expect([retried.lines, another.lines]).toEqual([
      ['film', 'complete'],
      ['film', 'complete'],
    ]);
  });

  it("makes the new caller's call after an error, not the first one's", () => {
    const cache = new RequestCache<string>();
    const first = new FakeCall();
    new Diary(cache.get('film 7', () => first.call$));
    first.fail();
    expect(new Diary(cache.get('film 7', () => of('by the second'))).lines).toEqual(['by the second', 'complete']);
  });

  it('tears the call down once all who wait have left', () => {
    const { call, ask } = scene();
    const [first, second] = [ask(), ask()];
    first.leave();
    expect(call.live).toBe(1);
    second.leave();
    expect(call.live).toBe(0);
    const third = ask();
    expect(call.subscriptions).toBe(2);
    call.answer('film');
    expect(third.lines).toEqual(['film', 'complete']);
  });

  it('keeps the answer for later callers when the first ones left after its first value', async () => {
    const cache = new RequestCache<string>();
    const call = new FakeCall();
    const ask = () => cache.get('film 7', () => call.call$);
    const [one, two] = [firstValueFrom(ask()), new Diary(ask().pipe(take(1)))];
    call.answer('film');
    expect([await one, two.lines]).toEqual(['film', ['film', 'complete']]);
    expect([await firstValueFrom(ask()), new Diary(ask()).lines, call.subscriptions]).toEqual(['film', ['film', 'complete'], 1]);
  });

  it('lets a call that has emitted run on without subscribers, to its end or until it is forgotten', () => {
    for (const end of ['complete', 'forget', 'clear'] as const) {
      const { cache, call, ask } = scene();
      const first = ask();
      call.value('a');
      first.leave();
      const second = ask();
      call.value('b');
      second.leave();
      expect([call.live, second.lines]).toEqual([1, ['a', 'b']]);
      if (end === 'complete') call.complete();
      else cache[end]('film 7');
      expect([end, call.live]).toEqual([end, 0]);
      expect([end, ask().lines]).toEqual([end, end === 'complete' ? ['a', 'b', 'complete'] : []]);
    }
  });

  it('tears down an abandoned call that it has no room to remember', () => {
    const { call, ask } = scene(new RequestCache<string>({ entriesMax: 1, valuesMax: 10 }));
    ask('film 8');
    const beyond = ask();
    call.value('a');
    beyond.leave();
    expect(call.live).toBe(1);
  });

  it('keeps the answer after all who waited have left', () => {
    const { call, ask } = scene();
    const first = ask();
    call.answer('film');
    first.leave();
    expect(ask().lines).toEqual(['film', 'complete']);
    expect(call.subscriptions).toBe(1);
  });

  it('calls again after `forget`, while those who wait still get the old answer', () => {
    const { cache, call, ask } = scene();
    const waiting = ask();
    const old = call;
    cache.forget('film 7');
    const other = new FakeCall();
    const later = new Diary(cache.get('film 7', () => other.call$));
    old.fail();
    other.answer('as it is');
    expect([waiting.lines[0], later.lines[0]]).toEqual(['dependency failed', 'as it is']);
    expect(new Diary(cache.get<string>('film 7', () => NEVER)).lines[0]).toBe('as it is');
    cache.clear();
    expect(new Diary(cache.get<string>('film 7', () => NEVER)).lines).toEqual([]);
  });

  it('remembers up to `entriesMax` keys, and calls each time for the others', () => {
    const cache = new RequestCache<string>({ entriesMax: 1, valuesMax: 10 });
    let calls = 0;
    const ask = (key: string) => new Diary(cache.get(key, () => of(String(++calls)))).lines[0];
    expect([ask('a'), ask('b'), ask('a'), ask('b')]).toEqual(['1', '2', '1', '3']);
  });

  it('frees the room of a call that failed or was abandoned', () => {
    const cache = new RequestCache<string>({ entriesMax: 1, valuesMax: 10 });
    new Diary(cache.get('a', () => NEVER)).leave();
    new Diary(cache.get('b', () => throwError(() => new Error('dependency failed'))));
    new Diary(cache.get('c', () => of('kept')));
    expect(new Diary(cache.get<string>('c', () => NEVER)).lines).toEqual(['kept', 'complete']);
  });

  it('fails a stream with too many values, and stops it even if it emits without end', () => {
    const cache = new RequestCache<string>({ entriesMax: 1, valuesMax: 3 });
    expect(new Diary(cache.get('three', () => of('a', 'b', 'c'))).lines).toHaveLength(4);
    cache.clear();
    let emitted = 0;
    const endless$ = new Observable<number>((subscriber) => {
      while (!subscriber.closed) subscriber.next(emitted++);
    });
    let error: unknown;
    cache.get('endless', () => endless$).subscribe({ error: (received) => (error = received) });
    expect(error).toBeInstanceOf(InvariantViolation);
    expect(emitted).toBe(4);
  });

  it('treats a call that throws when made as a failure', () => {
    const cache = new RequestCache<string>();
    const broken = () => {
      throw new Error('cannot be made');
    };
    expect(new Diary(cache.get<string>('a', broken)).lines).toEqual(['cannot be made']);
    expect(new Diary(cache.get('a', () => of('well'))).lines).toEqual(['well', 'complete']);
  });

  it('refuses invalid bounds', () => {
    expect(() => new RequestCache({ entriesMax: 0, valuesMax: 1 })).toThrow(InvariantViolation);
    expect(() => new RequestCache({ entriesMax: 1, valuesMax: 0 })).toThrow(InvariantViolation);
  });

  it('matches a simple table of answers, for any sequence of lookups, unsubscriptions and ends', async () => {
    const steps = fc.array(
      fc.record({ kind: fc.constantFrom('ask', 'leave', 'answer', 'fail'), key: fc.nat({ max: 2 }), which: fc.nat({ max: 3 }) }),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(steps, (sequence) => {
        const cache = new RequestCache<number>();
        const model = [0, 1, 2].map(() => ({
          answer: null as string | null,
          waiting: new Set<Diary>(),
          call: new FakeCall(),
          calls: 0,
        }));
        const expected = new Map<Diary, string[]>();
        let serial = 0;
        for (const { kind, key, which } of sequence) {
          const entry = model[key]!;
          const { call } = entry;
          if (kind === 'ask') {
            if (entry.answer === null && entry.waiting.size === 0) entry.calls++;
            const diary = new Diary(cache.get(key, () => call.call$));
            if (entry.answer === null) entry.waiting.add(diary);
            expected.set(diary, entry.answer === null ? [] : [entry.answer, 'complete']);
          } else if (kind === 'leave') {
            const leaver = [...entry.waiting][which];
            leaver?.leave();
            if (leaver) entry.waiting.delete(leaver);
          } else if (entry.waiting.size > 0) {
            const text = `${++serial}`;
            for (const diary of entry.waiting) expected.set(diary, kind === 'answer' ? [text, 'complete'] : [text]);
            entry.waiting.clear();
            if (kind === 'answer') entry.answer = text;
            if (kind === 'answer') call.answer(text);
            else call.fail(new Error(text));
          }
          expect(model.map(({ call: { subscriptions } }) => subscriptions)).toEqual(model.map(({ calls }) => calls));
          expect(model.map(({ call: { live } }) => live)).toEqual(model.map(({ waiting }) => Math.min(1, waiting.size)));
          for (const [diary, lines] of expected) expect(diary.lines).toEqual(lines);
        }
      }),
    );
  });
});
