/** Behavior specific to the wire protocol, in virtual time. transports-contract.spec.ts has the rest. */
import { EMPTY, NEVER, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import type { WireHandler } from '@app/wire';
import { SimWire } from '../../../wire/src/testing/sim-wire.js';
import { defineService } from '../declaration/service-declaration.js';
import type { ServiceCall } from '../service.js';
import { gatewayEnvironment } from '../testing/transport-environment.js';
import { overWire } from './over-wire.js';

type Probe = Record<'ask' | 'change', ServiceCall<unknown, unknown>>;
const declaration = defineService<Probe>('probe', { ask: 'read', change: 'write' });

/** Starts one server in the caller's zone with `handler`, and one in another zone that replies 'far'. Neither uses envelopes. */
function twoZones(handler: WireHandler) {
  const wire = new SimWire();
  const far = wire.serverNamed('far');
  for (const pattern of ['probe.ask', 'probe.change']) {
    wire.server.handle(pattern, handler);
    far.handle(pattern, () => of('far'));
  }
  let port = 0;
  far.listen({ host: 'sim', port: 0 }).subscribe((listening) => (port = listening));
  wire.clock.advance(0);
  const transport = overWire({ b: [{ host: 'sim', port }], a: `sim:${wire.port}` });
  const { service } = transport.connect(declaration, gatewayEnvironment(wire.network, wire.clock));
  wire.clock.advance(50);
  function run(method: keyof Probe, meanwhile = (): void => {}): unknown {
    const seen = wire.see(service[method]({}, wire.context()));
    wire.clock.advance(50);
    meanwhile();
    wire.clock.advance(50);
    return seen.error?.code ?? seen.values[0];
  }
  return { run, stop: () => wire.server.close(), drain: () => wire.server.drain(10_000).subscribe(), clock: wire.clock };
}

describe('overWire', () => {
  it.each([null, 'text', { films: [] }, { reply: 'yes', by: 'ann' }, { failure: 'none' }])(
    'accepts the bare reply %j',
    (reply) => {
      expect(twoZones(() => of(reply)).run('ask')).toEqual(reply);
    },
  );

  it('treats a missing reply as a failure', () => {
    expect(twoZones(() => EMPTY).run('change')).toBe('SERVICE_REPLY_INVALID');
  });

  it('moves a read to another zone when the connection is lost, but not a write', () => {
    const [reading, writing] = [twoZones(() => NEVER), twoZones(() => NEVER)];
    expect([reading.run('ask', reading.stop), writing.run('change', writing.stop)]).toEqual(['far', 'WIRE_CONNECTION_LOST']);
  });

  it('moves a write that was not sent', () => {
    const { run, stop } = twoZones(() => of('near'));
    expect([run('change', stop), run('change')]).toEqual(['near', 'far']);
  });

  it("does not move a write after the service's own dependency was unreachable", () => {
    const { run } = twoZones(() => throwError(() => new TriptychError('WIRE_UNREACHABLE', 'no store')));
    expect(run('change')).toBe('WIRE_UNREACHABLE');
  });

  it.each(['WIRE_UNREACHABLE', 'CIRCUIT_OPEN'] as const)('does not move a write that fails with %s during a drain', (code) => {
    const handler$ = new Subject<never>();
    const { run, drain, clock } = twoZones(() => handler$);
    const drainAndFail = (): void => {
      drain();
      clock.advance(50);
      handler$.error(new TriptychError(code, 'no store'));
    };
    expect([run('change', drainAndFail), run('change')]).toEqual([code, 'far']);
  });

  it.each(['localhost', 'localhost:0', 'localhost:65536', 'tcp://localhost:4100', '', { host: '', port: 1 }])(
    'rejects the address %j',
    (address) => expect(() => overWire(address)).toThrow('is not a valid address for overWire'),
  );
});
