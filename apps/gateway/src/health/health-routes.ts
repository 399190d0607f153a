/** Health checks for process managers and load balancers. */
import { of } from 'rxjs';
import { z } from 'zod';
import { TriptychError } from '@app/contracts';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Drain } from '../http/drain.js';
import { defineRoute, type Route } from '../http/route.js';
import type { WarmUp } from './warm-up.js';

const Health = z
  .strictObject({ status: z.enum(['live', 'ready']), zone: z.string(), gateway: z.string() })
  .meta({ id: 'Health' });
type Health = z.output<typeof Health>;

/**
 * Returns why the gateway is not ready, or null. Readiness fails as soon as a shutdown is announced, so that load balancers stop
 * sending requests.
 */
export function readinessObstacle(
  { obstacle }: Pick<GatewayPorts, 'obstacle'>,
  drain: Pick<Drain, 'announced'>,
  warmUp: Pick<WarmUp, 'isOver'>,
): TriptychError | null {
  if (drain.announced) return new TriptychError('STORE_DRAINING', 'this gateway is shutting down');
  const why = obstacle();
  if (why !== null) return why;
  return warmUp.isOver ? null : new TriptychError('GATEWAY_STARTING', 'this gateway is warming up');
}

export function healthRoutes(ports: GatewayPorts, drain: Drain, warmUp: WarmUp): Route[] {
  const { zone, gatewayId } = ports;
  const common = { method: 'GET', tag: 'health', inputs: {}, headers: [], output: Health } as const;
  const health = (status: Health['status']): Health => ({ status, zone, gateway: gatewayId });
  return [
    defineRoute({
      ...common,
      path: 'health/live',
      operationId: 'getLiveness',
      summary: 'Succeeds while the process is running',
      refusals: [],
      answer: () => of(health('live')),
    }),
    defineRoute({
      ...common,
      path: 'health/ready',
      operationId: 'getReadiness',
      summary:
        'Succeeds if the gateway can serve requests: it knows the ring, can read lists at a quorum, and is neither starting nor shutting down',
      refusals: [503],
      answer() {
        const why = readinessObstacle(ports, drain, warmUp);
        if (why !== null) throw why;
        return of(health('ready'));
      },
    }),
  ];
}
