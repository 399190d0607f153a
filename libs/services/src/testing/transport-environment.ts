/** The calling process in the tests of transports. */
import { type CallContext, zoneId } from '@app/contracts';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { tcpNetwork, type WireNetwork } from '@app/wire';
import type { TransportEnvironment } from '../transports/transport.js';

export function gatewayEnvironment(network: WireNetwork = tcpNetwork(), clock: Clock = systemClock): TransportEnvironment {
  const identity = {
    clusterId: 'cluster-1',
    name: 'gateway-a',
    role: 'gateway',
    schemaHash: 'schemas-1',
    tables: { films: 'f' },
  };
  return { zone: zoneId('a'), clock, random: systemRandom, wire: { identity, network, clock, random: systemRandom } };
}

export function contextFor(timeoutMs = 5_000, clock: Clock = systemClock): CallContext {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  return { deadlineMs, traceId: 'trace-1', priority: 'read', principal: { kind: 'device', name: 'ann' } };
}
