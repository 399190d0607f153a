/** Behavior specific to remote services. services-contract.spec.ts has the rest. */
import { concat, defer, EMPTY, NEVER, Observable, of, throwError } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { type CallContext, TriptychError } from '@app/contracts';
import { type PendingWrite, UncertainWrite } from '@app/list-store';
import { SimWire, type Seen } from '../../../wire/src/testing/sim-wire.js';
import type { WireHandler } from '@app/wire';
import type { ServiceCall } from '../service.js';
import { remoteService } from './remote-service.js';
import { sendInParts } from './reply-parts.js';
import { serveService } from './serve-service.js';
import { defineService } from '../declaration/service-declaration.js';

interface ProbeService {
  readonly ask: ServiceCall<unknown, unknown>;
  readonly change: ServiceCall<unknown, unknown>;
  readonly listen: ServiceCall<unknown, unknown>;
}

const declaration = defineService<ProbeService>('probe', { ask: 'read', change: 'write', listen: 'stream' });

let wire: SimWire;
let remote: ProbeService;
/** How the hosted service behaves, and the requests it received. */
let serve: (request: unknown, context: CallContext) => Observable<unknown>;
let asked: { request: unknown; context: CallContext; atMs: number }[];
beforeEach(() => {
  wire = new SimWire();
  asked = [];
  serve = (request) => of(request);
  const call: ServiceCall<unknown, unknown> = (request, context) => {
    asked.push({ request, context, atMs: wire.clock.monotonicMs() });
    return serve(request, context);
  };
  serveService(declaration, { ask: call, change: call, listen: call }, wire.server, wire.clock);
  remote = remoteService(declaration, wire.client);
  wire.connected();
});

function run(call$: Observable<unknown>, waitMs = 50): Seen {
  const seen = wire.see(call$);
  wire.clock.advance(waitMs);
  return seen;
}

const EMPTY_CALL: ServiceCall<unknown, unknown> = () => EMPTY;
const bytes = (...values: number[]) => Uint8Array.of(...values);
const plain = (value: Uint8Array | undefined) => value && Uint8Array.from(value);

describe('the watch of a hosted list', () => {
  const list = defineService<{ watch: ServiceCall<unknown, unknown> }>('notes', { watch: 'stream' });
  const eventOf = (count: number) => ({
    kind: 'list',
    entries: Array.from({ length: count }, (_, at) => ({ item: `note-${at}`, value: 'v'.repeat(1_024) })),
  });

  it.each([1_000, 10_000])('carries %i values of 1 kB, and in parts only what 0.4.0 could not receive', (count) => {
    const events = [eventOf(count), { kind: 'changes', changes: [] }];
    serveService(list, { watch: () => of(...events) }, wire.server, wire.clock);
    const context = wire.context(60_000);
    const seen = run(remoteService(list, wire.client).watch({}, context), 1_000);
    expect(JSON.stringify(seen.values) === JSON.stringify(events)).toBe(true);
    expect(run(wire.client.call('notes.watch', {}, context), 1_000).values.length > 2).toBe(count === 10_000);
  });

  it('drops a list for which the host has no memory, and reads it again when another caller leaves', () => {
    const event = { entries: Array.from({ length: 501 }, () => 0), filler: new Uint8Array(17 * 1024 * 1024) };
    let reads = 0;
    const events$ = defer(() => (reads++, of({ reply: event })));
    const parts = [0, 0, 0];
    const callers = parts.map((_, at) => {
      const demand = { credit: 1, whenCredit() {} };
      return sendInParts(events$, demand).subscribe(() => (demand.credit--, parts[at]!++));
    });
    expect([reads, parts]).toEqual([3, [1, 1, 0]]);
    callers[0]!.unsubscribe();
    expect([reads, parts]).toEqual([4, [1, 1, 1]]);
    for (const caller of callers) caller.unsubscribe();
  });

  it('is not confused with a write of that name, which keeps its pending write', () => {
    const films = defineService<{ watch: ServiceCall<unknown, unknown> }>('films', { watch: 'write' });
    const error = new UncertainWrite('STORE_WRITE_UNCERTAIN', 'unknown', {}, { table: 't' } as PendingWrite, undefined);
    serveService(films, { watch: () => throwError(() => error) }, wire.server, wire.clock);
    expect(run(remoteService(films, wire.client).watch({}, wire.context())).error).toMatchObject({ pending: { table: 't' } });
  });
});

describe('a remote service', () => {
  it('may be an instance of a class', () => {
    class Probe implements ProbeService {
      readonly #answer = 'mine';
      ask(): Observable<unknown> {
        return of(this.#answer);
      }
      change = EMPTY_CALL;
      listen = EMPTY_CALL;
    }
    const named = defineService<ProbeService>('classy', { ask: 'read', change: 'write', listen: 'stream' });
    serveService(named, new Probe(), wire.server, wire.clock);
    expect(run(remoteService(named, wire.client).ask({}, wire.context())).values).toEqual(['mine']);
  });

  it('transfers requests and replies unchanged, including bytes, null and absent fields', () => {
    const request = { text: 'é', bytes: bytes(0, 255), none: null, absent: undefined, list: [1, null, 'x'], empty: {} };
    const { values } = run(remote.ask(request, wire.context()));
    expect(values).toHaveLength(1);
    expect(asked[0]!.request).toEqual({ ...request, bytes: Buffer.of(0, 255) });
    expect(values[0]).toEqual({ ...request, bytes: Buffer.of(0, 255) });
    for (const reply of [null, undefined, 0, '', [], false]) {
      serve = () => of(reply);
      expect(run(remote.ask({}, wire.context())).values).toEqual([reply]);
    }
  });

  it("receives the caller's context, with a deadline shortened by the time to reply", () => {
    serve = () => NEVER;
    const context: CallContext = {
      ...wire.context(500),
      traceId: 'trace-9',
      priority: 'write',
      principal: { kind: 'device', name: 'ada' },
    };
    remote.ask({}, context).subscribe();
    remote.listen({}, context).subscribe();
    remote.ask({}, { ...context, deadlineMs: wire.clock.monotonicMs() + 10 }).subscribe({ error: () => {} });
    wire.clock.advance(2);
    const [read, stream, short] = asked.map((each) => ({ ...each, leftMs: each.context.deadlineMs - each.atMs }));
    expect(read!.context).toMatchObject({ traceId: 'trace-9', priority: 'write', principal: { kind: 'device', name: 'ada' } });
    expect([read!.leftMs, stream!.leftMs, short!.leftMs].map(Math.round)).toEqual([480, 500, 8]);
  });

  it('does not answer processes that only make backups', () => {
    const handlers: WireHandler[] = [];
    serveService(
      declaration,
      { ask: EMPTY_CALL, change: EMPTY_CALL, listen: EMPTY_CALL },
      { handle: (_, handler) => handlers.push(handler) },
      wire.clock,
    );
    const demand = { credit: 1, whenCredit: () => {} };
    const answers = (role: string) =>
      handlers.map((handler) => () => handler({}, wire.context(), { name: 'x', role, remote: '' }, demand));
    for (const answer of answers('backup')) expect(answer).toThrow(expect.objectContaining({ code: 'ACCESS_DENIED' }));
    for (const answer of answers('gateway')) expect(answer).not.toThrow();
  });

  it('is cancelled on the server when the caller leaves', () => {
    let alive = 0;
    serve = () =>
      new Observable(() => {
        alive++;
        return () => alive--;
      });
    const callers = [remote.ask({}, wire.context()), remote.change({}, wire.context()), remote.listen({}, wire.context())].map(
      (call$) => call$.subscribe(),
    );
    wire.settle();
    expect([alive, wire.server.callsInFlight, wire.client.callsInFlight]).toEqual([3, 3, 3]);
    for (const caller of callers) caller.unsubscribe();
    wire.clock.advance(2);
    expect([alive, wire.server.callsInFlight, wire.client.callsInFlight]).toEqual([0, 0, 0]);
  });

  it('is cancelled at the deadline, and when the caller’s process dies', () => {
    let alive = 0;
    serve = () =>
      new Observable(() => {
        alive++;
        return () => alive--;
      });
    const late = run(remote.ask({}, wire.context(100)), 200);
    expect([late.error?.code, alive]).toEqual(['WIRE_DEADLINE', 0]);
    remote.ask({}, wire.context()).subscribe({ error: () => {} });
    wire.settle();
    expect(alive).toBe(1);
    wire.client.close();
    wire.settle();
    expect(alive).toBe(0);
  });

  it('has one reply to a read, whatever it emits', () => {
    serve = () => concat(of('cached'), NEVER);
    expect(run(remote.ask({}, wire.context()))).toMatchObject({ values: ['cached'], completed: true });
    serve = () => of('cached', 'fresh');
    expect(run(remote.ask({}, wire.context()))).toMatchObject({ values: ['cached'], completed: true });
    serve = () => EMPTY;
    expect(run(remote.ask({}, wire.context())).error?.code).toBe('INTERNAL');
    expect((wire.reports.at(-1)!.error as Error).message).toBe('probe.ask completed without a reply');
  });

  it('streams values, and then completes', () => {
    serve = () => of('a', 'b', 'c');
    expect(run(remote.listen({}, wire.context()))).toMatchObject({ values: ['a', 'b', 'c'], completed: true });
    serve = () => EMPTY;
    expect(run(remote.listen({}, wire.context()))).toMatchObject({ values: [], completed: true });
  });
});

describe('a failure of a remote service', () => {
  it('has its code, message and details', () => {
    serve = () =>
      throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive: 1, zones: ['a', 'b'] }));
    const { error } = run(remote.ask({}, wire.context()));
    expect(error).toBeInstanceOf(TriptychError);
    expect(error).toMatchObject({
      code: 'STORE_QUORUM_UNAVAILABLE',
      message: 'too few',
      details: { needed: 2, alive: 1, zones: ['a', 'b'] },
      applied: 'no',
    });
  });

  it('caused by a bug is INTERNAL for the caller, and reported in full on the server', () => {
    serve = () => throwError(() => new Error('the password is hunter2'));
    expect(run(remote.ask({}, wire.context())).error).toMatchObject({
      code: 'INTERNAL',
      message: expect.not.stringContaining('hunter2'),
    });
    serve = () => {
      throw new RangeError('thrown, not sent');
    };
    expect(run(remote.ask({}, wire.context())).error?.code).toBe('INTERNAL');
    expect(wire.reports.map(({ error }) => (error as Error).message)).toEqual(['the password is hunter2', 'thrown, not sent']);
  });

  it('of a write of unknown outcome includes everything needed to resume it', () => {
    const pending: PendingWrite = {
      table: 'favorites',
      row: 'ada',
      item: 'heat-1995',
      operation: { kind: 'add', value: bytes(1, 2, 3), placement: { after: 'ran-1985' } },
      delta: bytes(9, 8, 7),
      result: { item: 'heat-1995', position: 'm5', value: bytes(1, 2, 3), writtenAtMs: 1_700_000_000_123 },
    };
    for (const [code, seen] of [
      ['STORE_WRITE_UNCERTAIN', bytes(4, 5)],
      ['DEADLINE_EXCEEDED', undefined],
    ] as const) {
      serve = () => throwError(() => new UncertainWrite(code, 'nobody knows', { attempts: 3 }, pending, seen));
      const error = run(remote.change({}, wire.context())).error as UncertainWrite;
      expect(error).toBeInstanceOf(UncertainWrite);
      expect(error).toMatchObject({ code, message: 'nobody knows', details: { attempts: 3 }, applied: 'unknown' });
      expect(plain(error.seen)).toEqual(seen);
      const { operation, result } = error.pending;
      expect({
        ...error.pending,
        operation: operation.kind === 'add' ? { ...operation, value: plain(operation.value) } : operation,
        delta: plain(error.pending.delta),
        result: { ...result!, value: plain(result!.value) },
      }).toEqual(pending);
    }
  });

  it('at the deadline arrives before the caller gives up, so the pending write is not lost', () => {
    serve = (_, { deadlineMs }) =>
      new Observable((subscriber) =>
        wire.clock.after(deadlineMs - wire.clock.monotonicMs(), () =>
          subscriber.error(new UncertainWrite('DEADLINE_EXCEEDED', 'late', {}, { table: 't' } as PendingWrite, undefined)),
        ),
      );
    const beganMs = wire.clock.monotonicMs();
    const seen = run(remote.change({}, wire.context(300)), 400);
    expect(seen.error).toMatchObject({ code: 'DEADLINE_EXCEEDED', pending: { table: 't' } });
    expect(seen.endedAtMs! - beganMs).toBeLessThan(300);
  });

  it('with an unknown code of a newer peer remains a write of unknown outcome', () => {
    const newer = Object.assign(new TriptychError('INTERNAL', 'new', { n: 1 }), {
      code: 'STORE_WRITE_POSTPONED',
      pending: { table: 't' },
    });
    serve = () => throwError(() => newer);
    expect(run(remote.change({}, wire.context())).error).toMatchObject({
      code: 'STORE_WRITE_UNCERTAIN',
      details: { n: 1, peerCode: 'STORE_WRITE_POSTPONED' },
      pending: { table: 't' },
    });
  });

  it('is a wire error if the server is unreachable, does not host the service, or sends an invalid reply', () => {
    interface Other {
      readonly ask: ServiceCall<unknown, unknown>;
    }
    const other = remoteService(defineService<Other>('other', { ask: 'read' }), wire.client);
    expect(run(other.ask({}, wire.context())).error?.code).toBe('WIRE_UNREACHABLE');
    for (const [at, reply] of [null, 'text', {}, { failed: true }].entries()) {
      const pattern = `odd${at}`;
      wire.server.handle(`${pattern}.ask`, () => of(reply));
      const odd = remoteService(defineService<Other>(pattern, { ask: 'read' }), wire.client);
      expect(run(odd.ask({}, wire.context())).error?.code).toBe('WIRE_PROTOCOL');
    }
    wire.server.close();
    wire.settle();
    expect(run(remote.ask({}, wire.context()), 1_000).error?.code).toBe('WIRE_UNREACHABLE');
  });
});
