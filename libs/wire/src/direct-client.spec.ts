import { type CallContext, type Tracing, TriptychError } from '@app/contracts';
import { Observable, of, Subject, take, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { identityOf, type Seen, SimWire, Watched } from './testing/sim-wire.js';
import type { WireHandler } from './wire-handler.js';
import { WireServer } from './wire-server.js';

const GATEWAY = identityOf('gateway-b1', 'gateway');
const IGNORED = { next() {}, error() {}, complete() {} };

function sceneOf(handler: WireHandler) {
  const wire = new SimWire({ handlers: { work: handler }, limits: { maxCallsInFlight: 2 } });
  const direct = wire.server.directClient(GATEWAY);
  const call = (payload?: unknown, timeoutMs?: number): Seen =>
    wire.see(new Observable((caller) => direct.begin('work', payload, wire.context(timeoutMs), caller)!));
  return { wire, direct, call };
}

describe('a direct call', () => {
  it("reaches the handler as its caller, counts in the server's statistics, and responds later", () => {
    const { wire, call } = sceneOf((payload, _, peer) => of([payload, peer.name, peer.role]));
    const seen = call(7);
    expect(seen.values).toEqual([]);
    wire.settle();
    expect(seen).toMatchObject({ values: [[7, 'gateway-b1', 'gateway']], completed: true });
    expect(wire.server.callsByPattern().get('work')).toMatchObject({ answered: 1 });
    expect(wire.server.account()).toMatchObject({ counts: { begun: 1, answered: 1 }, oldest: [] });
    expect(wire.server.connections).toBe(0);
  });

  it.each([
    ['bytes', (bytes: Buffer): unknown => bytes],
    ['an object', (bytes: Buffer): unknown => ({ bytes })],
  ])('shares no memory between the caller and the handler, with %s', (_, wrap) => {
    const [request, response] = [Buffer.of(1), Buffer.of(2)];
    let received: unknown;
    const { wire, call } = sceneOf((payload) => ((received = payload), of(wrap(response))));
    const seen = call(wrap(request));
    request[0] = response[0] = 9;
    wire.settle();
    expect([received, ...seen.values]).toEqual([wrap(Buffer.of(1)), wrap(Buffer.of(2))]);
  });

  it('stops its handler when the caller leaves, and at the deadline', () => {
    const watched = new Watched();
    const { wire, call } = sceneOf(watched.handler);
    call().subscription.unsubscribe();
    expect(watched).toMatchObject({ started: 1, tornDown: 1 });
    const late = call(undefined, 50);
    expect(wire.server.account().oldest).toMatchObject([{ peer: 'gateway-b1', timeLeftMs: 50 }]);
    wire.clock.advance(60);
    expect(late.error).toMatchObject({ code: 'WIRE_DEADLINE' });
    expect(watched.tornDown).toBe(2);
    expect(wire.server.account().counts).toMatchObject({ cancelled: 1, expired: 1 });
  });

  it("keeps the code of the handler's error, and reports an unexpected error only to the server", () => {
    const bug = new Error('a secret');
    const known = new TriptychError('STORE_READ_ONLY', 'the disk failed', { node: 'b1' }, { reasonCode: 'not-stored' });
    const { wire, call } = sceneOf((isBug) => throwError(() => (isBug ? bug : known)));
    const seen = [call(false), call(true)];
    wire.settle();
    expect(seen[0]!.error).toMatchObject({ code: 'STORE_READ_ONLY', reasonCode: 'not-stored', details: { node: 'b1' } });
    expect(seen[1]!.error).toMatchObject({ code: 'INTERNAL', message: expect.not.stringContaining('secret') });
    expect(wire.reports).toMatchObject([{ kind: 'handler-failed', error: bug }]);
  });

  it('delays a drain until it has ended, while new calls are not started', () => {
    const response = new Subject<string>();
    const { wire, direct, call } = sceneOf(() => response.pipe(take(1)));
    const seen = call();
    const drain = wire.see(wire.server.drain(500));
    wire.settle();
    expect([drain.completed, direct.begin('work', 1, wire.context(), IGNORED)]).toEqual([false, null]);
    response.next('done');
    wire.settle();
    expect([drain.completed, seen.values]).toEqual([true, ['done']]);
  });

  it('fails with an unknown outcome if it outlasts the drain', () => {
    const { wire, call } = sceneOf(new Watched().handler);
    const seen = call();
    const drain = wire.see(wire.server.drain(100));
    wire.clock.advance(110);
    expect([drain.completed, seen.error?.code]).toEqual([true, 'WIRE_CONNECTION_LOST']);
  });

  it('is not started before the server listens, after its deadline, for an unknown pattern, or beyond the limit', () => {
    const { wire, direct, call } = sceneOf(new Watched().handler);
    expect(wire.serverNamed('c1').directClient(GATEWAY).begin('work', 1, wire.context(), IGNORED)).toBeNull();
    expect(direct.begin('work', 1, wire.context(0), IGNORED)).toBeNull();
    expect(direct.begin('other', 1, wire.context(), IGNORED)).toBeNull();
    call();
    call();
    expect(direct.begin('work', 1, wire.context(), IGNORED)).toBeNull();
  });

  it('is recorded as a span of a traced request', () => {
    const { network, clock, ...wire } = new SimWire();
    const ended: unknown[] = [];
    const tracing = { begin: () => ({ id: 'child', end: (end: unknown) => ended.push(end) }) } as unknown as Tracing;
    const server = new WireServer({ identity: wire.server.identity, network, clock, tracing, report() {} });
    let span: string | undefined;
    server.handle('work', (_, context) => of((span = context.span)));
    server.listen({ host: 'sim', port: 0 }).subscribe();
    clock.advance(0);
    const context: CallContext = { ...new SimWire().context(), span: 'parent' };
    server.directClient(GATEWAY).begin('work', 1, context, IGNORED);
    expect([span, ended]).toMatchObject(['child', [{ name: 'work', isFailed: false }]]);
  });

  it('needs an identity that a handshake would accept', () => {
    const { server } = new SimWire();
    for (const other of [{ clusterId: 'other' }, { schemaHash: 'other' }])
      expect(() => server.directClient({ ...GATEWAY, ...other })).toThrow(
        expect.objectContaining({ code: 'WIRE_HANDSHAKE_REFUSED' }),
      );
  });
});
