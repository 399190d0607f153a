import { NEVER, of } from 'rxjs';
import { expect, it } from 'vitest';
import type { ChannelEvents, WireNetwork } from './byte-channel.js';
import { identityOf, SimWire } from './testing/sim-wire.js';
import { WireServer } from './wire-server.js';

function connected() {
  const wire = new SimWire();
  const accepted: ChannelEvents[] = [];
  let stopListening = (): void => {};
  const network: WireNetwork = {
    connect: (...call) => wire.network.connect(...call),
    defer: (task) => wire.network.defer(task),
    listen: (address, accept, settled) => {
      const listener = wire.network.listen(address, (...channel) => accepted[accepted.push(accept(...channel)) - 1]!, settled);
      stopListening = () => listener.close();
      return listener;
    },
  };
  const server = new WireServer({ identity: identityOf('b1'), network, clock: wire.clock, report: () => {} });
  server.handle('echo', (payload) => of(payload)).handle('endless', () => NEVER);
  let port = 0;
  server.listen({ host: 'sim', port: 0 }).subscribe((at) => (port = at));
  wire.clock.advance(1);
  const client = wire.clientOf({ address: { host: 'sim', port } });
  client.connect();
  wire.clock.advance(100);
  const outcomes: unknown[] = [];
  const call = (pattern: string): void => {
    const record = (outcome: unknown): number => outcomes.push(outcome);
    client.call(pattern, 1, wire.context(60_000)).subscribe({ next: record, error: record });
  };
  return { clock: wire.clock, server, accepted, outcomes, call, stopListening };
}

it('a stream keeps a replaced connection open for at most 10 seconds', () => {
  const { clock, server, accepted, outcomes, call } = connected();
  call('endless');
  accepted[0]!.outdated!();
  clock.advance(9000);
  expect([server.connections, outcomes]).toEqual([2, []]);
  clock.advance(2000);
  expect([server.connections, outcomes]).toMatchObject([1, [{ code: 'WIRE_CONNECTION_LOST' }]]);
});

it('an outdated connection keeps serving calls if its successor cannot be opened', () => {
  const { clock, accepted, outcomes, call, stopListening } = connected();
  stopListening();
  accepted[0]!.outdated!();
  clock.advance(20_000);
  call('echo');
  clock.advance(100);
  expect(outcomes).toEqual([1]);
});
