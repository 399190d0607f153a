import { TriptychError, type CallContext } from '@app/contracts';
import { SimClock } from '@app/time';
import { NEVER, Observable, from, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { Diary } from '../testing/fake-call.js';
import { marbles } from '../testing/marbles.js';
import { Collapser, pageLookups, type BatchCall, type BatchEntry } from './collapser.js';
import { callContext } from '../testing/call-context.js';
import { ScriptedBatches } from '../testing/scripted-batches.js';

const POLICY = { windowMs: 10, keysMax: 4 };

function scene(policy = POLICY) {
  const clock = new SimClock();
  const batches = new ScriptedBatches();
  const collapser = new Collapser<string, string>(policy, clock, batches.call);
  const load = (key: string, change: Partial<CallContext> = {}) => new Diary(collapser.load(key, callContext(change)));
  return { clock, batches, collapser, load };
}

describe('a collapser', () => {
  it('combines the lookups within its window into one call', () => {
    marbles(({ cold, expectObservable, clock }) => {
      const asked: (readonly string[])[] = [];
      const batchCall: BatchCall<string, string> = (keys) => {
        asked.push(keys);
        return cold('--(xy|)', Object.fromEntries(['x', 'y'].map((name, at) => [name, { key: keys[at]!, value: name }])));
      };
      const collapser = new Collapser({ windowMs: 3, keysMax: 50 }, clock, batchCall);
      const first = '   -----(x|)';
      const second = '  -----(y|)';
      expectObservable(collapser.load('7', callContext())).toBe(first);
      expectObservable(collapser.load('8', callContext()), '--^').toBe(second);
      clock.after(20, () => expect(asked).toEqual([['7', '8']]));
    });
  });

  it('sends the batch when the window ends, counted from the first lookup, and then begins another', () => {
    const { clock, batches, load } = scene();
    load('1');
    clock.advance(9);
    load('2');
    expect(batches.sent).toEqual([]);
    clock.advance(1);
    expect(batches.keys).toEqual([['1', '2']]);
    load('3');
    clock.advance(10);
    expect(batches.keys).toEqual([['1', '2'], ['3']]);
  });

  it('sends a full batch at once', () => {
    const { clock, batches, collapser, load } = scene();
    for (const key of ['1', '2', '3', '4', '5']) load(key);
    expect(batches.keys).toEqual([['1', '2', '3', '4']]);
    clock.advance(10);
    expect(batches.keys[1]).toEqual(['5']);
    expect(collapser.statistics()).toEqual({ callers: 5, batches: 2, keys: 5 });
  });

  it('turns the 150 lookups of a page into three calls', () => {
    const { clock, batches, collapser, load } = scene(pageLookups);
    for (let film = 0; film < 150; film++) load(`film ${film}`);
    clock.advance(pageLookups.windowMs);
    expect(batches.keys.map((keys) => keys.length)).toEqual([50, 50, 50]);
    expect(collapser.statistics()).toEqual({ callers: 150, batches: 3, keys: 150 });
  });

  it('sends a key once if several callers want it, and answers each of them', () => {
    const { clock, batches, load } = scene();
    const both = [load('7'), load('7')];
    clock.advance(10);
    expect(batches.keys).toEqual([['7']]);
    batches.emit({ key: '7', value: 'film' });
    expect(both.map(({ lines }) => lines)).toEqual([
      ['film', 'complete'],
      ['film', 'complete'],
    ]);
  });

  it('is cold, and each subscription is a lookup', () => {
    const { clock, batches, collapser } = scene();
    const film$ = collapser.load('7', callContext());
    clock.advance(100);
    expect([batches.sent.length, clock.pending]).toEqual([0, 0]);
    new Diary(film$);
    clock.advance(10);
    batches.complete();
    new Diary(film$);
    clock.advance(10);
    expect(batches.keys).toEqual([['7'], ['7']]);
  });

  describe('answers', () => {
    it('each caller as soon as its own result arrives, with its value or its error', () => {
      const { clock, batches, load } = scene();
      const [first, second, third] = [load('1'), load('2'), load('3')];
      clock.advance(10);
      batches.emit({ key: '2', value: 'b' });
      batches.emit({ key: '1', error: new Error('no such film') });
      expect([first, second, third].map(({ lines }) => lines)).toEqual([['no such film'], ['b', 'complete'], []]);
    });

    it('those who still wait with the error of the batch, when it fails', () => {
      const { clock, batches, load } = scene();
      const [first, second] = [load('1'), load('2')];
      clock.advance(10);
      batches.emit({ key: '1', value: 'a' });
      batches.fail(new TriptychError('CIRCUIT_OPEN', 'open'));
      expect([first.lines, second.lines]).toEqual([['a', 'complete'], ['CIRCUIT_OPEN']]);
    });

    it('callers whose key is missing when the batch completes with INTERNAL', () => {
      const { clock, batches, load } = scene();
      const [first, second] = [load('1'), load('2')];
      clock.advance(10);
      batches.emit({ key: '1', value: 'a' });
      batches.complete();
      expect([first.lines, second.lines]).toEqual([['a', 'complete'], ['INTERNAL']]);
      expect(second.errors[0]).toMatchObject({ details: { key: '2' } });
    });

    it('ignores entries that nobody asked for, and answers nobody twice', () => {
      const { clock, batches, load } = scene();
      const [first, second] = [load('1'), load('2')];
      clock.advance(10);
      for (const value of ['a', 'again']) batches.emit({ key: '1', value });
      batches.emit({ key: 'unasked', value: 'x' });
      expect([first.lines, second.lines]).toEqual([['a', 'complete'], []]);
    });

    it('with the error if the batch call throws', () => {
      const clock = new SimClock();
      const collapser = new Collapser<string, string>(POLICY, clock, () => {
        throw new Error('cannot be made');
      });
      const diary = new Diary(collapser.load('1', callContext()));
      clock.advance(10);
      expect(diary.lines).toEqual(['cannot be made']);
      expect(clock.pending).toBe(0);
    });

    it('from a batch that answers synchronously, even the caller who fills it', () => {
      const collapser = new Collapser<string, string>({ windowMs: 10, keysMax: 2 }, new SimClock(), (keys) =>
        from(keys.map((key) => ({ key, value: `film ${key}` }))),
      );
      const diaries = ['1', '2'].map((key) => new Diary(collapser.load(key, callContext())));
      expect(diaries.map(({ lines }) => lines[0])).toEqual(['film 1', 'film 2']);
    });

    it('callers who look up more from within their answer', () => {
      const { clock, batches, collapser } = scene();
      const related: Diary[] = [];
      collapser.load('1', callContext()).subscribe(() => related.push(new Diary(collapser.load('2', callContext()))));
      clock.advance(10);
      batches.emit({ key: '1', value: 'a' });
      clock.advance(10);
      batches.emit({ key: '2', value: 'b' });
      expect([batches.keys, related[0]!.lines]).toEqual([
        [['1'], ['2']],
        ['b', 'complete'],
      ]);
    });
  });

  describe('a caller who leaves', () => {
    it('before the batch is sent takes the key out of it', () => {
      const { clock, batches, load } = scene();
      const [first] = [load('1'), load('2')];
      first.leave();
      clock.advance(10);
      expect(batches.keys).toEqual([['2']]);
    });

    it('leaves the key in the batch if another caller wants it', () => {
      const { clock, batches, load } = scene();
      const [first, second] = [load('1'), load('1')];
      first.leave();
      clock.advance(10);
      batches.emit({ key: '1', value: 'a' });
      expect([batches.keys, first.lines, second.lines]).toEqual([[['1']], [], ['a', 'complete']]);
    });

    it('as the last one before it is sent cancels the batch: no call, no timer, and a new window for the next caller', () => {
      const { clock, batches, load } = scene();
      load('1', { deadlineMs: 500 }).leave();
      expect(clock.pending).toBe(0);
      clock.advance(9);
      load('2');
      clock.advance(9);
      expect(batches.sent).toEqual([]);
      clock.advance(1);
      expect(batches.keys).toEqual([['2']]);
    });

    it('as the last one tears the call down, even if the others were answered', () => {
      const { clock, batches, load } = scene();
      const [first, second, third] = [load('1'), load('2'), load('3')];
      clock.advance(10);
      first.leave();
      batches.emit({ key: '2', value: 'b' });
      expect(batches.live).toBe(1);
      third.leave();
      expect(batches.live).toBe(0);
      expect(second.lines).toEqual(['b', 'complete']);
    });

    it('does not matter once all are answered: the call is torn down before the last answer is delivered', () => {
      const { clock, batches, collapser } = scene();
      let liveWhenHeard = -1;
      collapser.load('1', callContext()).subscribe({ complete: () => (liveWhenHeard = batches.live) });
      clock.advance(10);
      batches.emit({ key: '1', value: 'a' });
      expect(liveWhenHeard).toBe(0);
    });

    it('can stop a batch that emits without end', () => {
      let received = 0;
      const endless$ = new Observable<BatchEntry<string, string>>((subscriber) => {
        while (!subscriber.closed) subscriber.next({ key: received++ === 2 ? '1' : 'unasked', value: 'a' });
      });
      const collapser = new Collapser<string, string>({ windowMs: 10, keysMax: 1 }, new SimClock(), () => endless$);
      collapser.load('1', callContext()).pipe(take(1)).subscribe();
      expect(received).toBe(3);
    });
  });

  describe('deadlines', () => {
    it('apply to each caller alone; the batch carries the latest', () => {
      const { clock, batches, load } = scene();
      const [hurried, patient] = [load('1', { deadlineMs: 30 }), load('2', { deadlineMs: 300 })];
      clock.advance(10);
      expect(batches.sent[0]!.context.deadlineMs).toBe(300);
      clock.advance(20);
      expect([hurried.lines, patient.lines]).toEqual([['DEADLINE_EXCEEDED'], []]);
      expect(batches.live).toBe(1);
      batches.emit({ key: '2', value: 'b' });
      expect(patient.lines).toEqual(['b', 'complete']);
      expect(clock.pending).toBe(0);
    });

    it('tear the batch down once they have passed for everybody', () => {
      const { clock, batches, load } = scene();
      const both = [load('1', { deadlineMs: 30 }), load('2', { deadlineMs: 40 })];
      clock.advance(39);
      expect(batches.live).toBe(1);
      clock.advance(1);
      expect(batches.live).toBe(0);
      expect(both.map(({ lines }) => lines)).toEqual([['DEADLINE_EXCEEDED'], ['DEADLINE_EXCEEDED']]);
      expect(clock.pending).toBe(0);
    });

    it('of callers who have left no longer count', () => {
      const { clock, batches, load } = scene();
      load('1', { deadlineMs: 40 });
      load('2', { deadlineMs: 300 }).leave();
      clock.advance(10);
      expect(batches.sent[0]!.context.deadlineMs).toBe(40);
    });

    it('that have passed keep a caller out of the batch', () => {
      const { clock, batches, load } = scene();
      clock.advance(50);
      expect(load('1', { deadlineMs: 50 }).lines).toEqual(['DEADLINE_EXCEEDED']);
      clock.advance(10);
      expect([batches.sent.length, clock.pending]).toEqual([0, 0]);
    });

    it("shorter than the window end the caller's wait", () => {
      const { clock, batches, load } = scene();
      const diary = load('1', { deadlineMs: 5 });
      clock.advance(10);
      expect([diary.lines, batches.sent.length]).toEqual([['DEADLINE_EXCEEDED'], 0]);
    });

    it('take one timer per batch', () => {
      const { clock, load } = scene({ windowMs: 10, keysMax: 500 });
      for (let film = 0; film < 150; film++) load(`${film}`, { deadlineMs: 300 });
      expect(clock.pending).toBe(2);
    });
  });

  describe('the context of a batch', () => {
    it('has the most urgent priority of its callers, and the trace of the first', () => {
      const { clock, batches, load } = scene();
      load('1', { priority: 'prefetch', traceId: 'gone' }).leave();
      load('2', { priority: 'prefetch', traceId: 'first' });
      load('3', { priority: 'read', traceId: 'second' });
      clock.advance(10);
      expect(batches.sent[0]!.context).toMatchObject({ priority: 'read', traceId: 'first' });
    });

    it('has one principal: other principals get batches of their own', () => {
      const { clock, batches, load } = scene();
      for (const name of ['ann', 'bob', 'ann']) load(`of ${name}`, { principal: { kind: 'device', name } });
      clock.advance(10);
      expect(batches.sent.map(({ keys, context }) => [context.principal.name, keys])).toEqual([
        ['ann', ['of ann']],
        ['bob', ['of bob']],
      ]);
    });

    it('is shared by all if `groupOf` says so', () => {
      const clock = new SimClock();
      const batches = new ScriptedBatches();
      const collapser = new Collapser<string, string>(POLICY, clock, batches.call, () => 'all');
      for (const name of ['ann', 'bob'])
        new Diary(collapser.load(`of ${name}`, callContext({ principal: { kind: 'device', name } })));
      clock.advance(10);
      expect(batches.keys).toEqual([['of ann', 'of bob']]);
    });
  });

  it('tears the call down if `loadAll` fails before all of its keys have joined', () => {
    let isRunning = false;
    const collapser = new Collapser<string, string>(
      { windowMs: 5, keysMax: 2 },
      new SimClock(),
      ([first]) =>
        new Observable((subscriber) => {
          isRunning = true;
          subscriber.add(() => (isRunning = false));
          subscriber.next({ key: first!, error: new Error('failed') });
        }),
    );
    const received: unknown[] = [];
    collapser
      .loadAll(['1', '2'], callContext({ deadlineMs: Infinity }))
      .subscribe({ error: (error: Error) => received.push(error.message) });
    expect([received, isRunning]).toEqual([['failed'], false]);
  });

  it('with a window of 0 gathers the lookups of one turn', () => {
    const { clock, batches, load } = scene({ windowMs: 0, keysMax: 50 });
    load('1');
    load('2');
    expect(batches.sent).toEqual([]);
    clock.advance(0);
    expect(batches.keys).toEqual([['1', '2']]);
  });

  it('refuses an invalid policy', () => {
    const made = (change: Partial<typeof POLICY>) => () => new Collapser({ ...POLICY, ...change }, new SimClock(), () => NEVER);
    expect(made({ windowMs: -1 })).toThrow('windowMs');
    expect(made({ keysMax: 0 })).toThrow('keysMax');
  });
});
