/**
 * Exercises the add and list code paths, from the socket to the store nodes, before the gateway is ready. Cold code uses several
 * times as much CPU. Without a warm-up, a gateway that starts under load would let most requests time out for several seconds.
 *
 * The requests go to a temporary second gateway in this process, which shares the compiled code and the store connections with
 * the real gateway. The temporary gateway has its own counters, limits and secrets, so the real gateway needs no special cases
 * for warm-up requests. The temporary loopback port requires no token, but gives access to no data (see `rehearsalStore`).
 */
import type { AddressInfo } from 'node:net';
import { pino } from 'pino';
import { Observable } from 'rxjs';
import { sendWarmUpRequests } from '@app/http';
import type { ListStore, SessionMemory } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import { allowEverything } from '../access/policy.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { createGateway } from '../app.module.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { storedServices } from '../services/stored-services.js';
import { rehearsalStore } from './rehearsal-store.js';

export interface RehearsedStore {
  readonly store: Pick<ListStore, 'list' | 'get'>;
  readonly sessionMemory: SessionMemory;
}

const ROUNDS = 400;

/**
 * Returns a cold observable that logs the result and completes, even after a failure. Unsubscribe to end the warm-up early.
 * @param rounds the number of rounds, each with one add and one list
 */
export function rehearse(ports: GatewayPorts, rehearsed: RehearsedStore, rounds = ROUNDS): Observable<never> {
  const { clock, log } = ports;
  const run = async (signal: AbortSignal): Promise<void> => {
    const beganMs = clock.monotonicMs();
    const { app } = await createGateway(rehearsalPorts(ports, rehearsed), undefined, undefined, []);
    try {
      await app.listen(0, '127.0.0.1');
      const counts = await sendWarmUpRequests((app.getHttpServer().address() as AddressInfo).port, { rounds, signal });
      log.info({ ...counts, durationMs: Math.round(clock.monotonicMs() - beganMs) }, 'warmed up');
    } finally {
      app.getHttpServer().closeAllConnections();
      await app.close();
    }
  };
  return new Observable<never>((subscriber) => {
    const ending = new AbortController();
    void run(ending.signal)
      .catch((error: unknown) => log.warn({ reason: String(error) }, 'could not warm up: the first requests will be slow'))
      .then(() => subscriber.complete());
    return () => ending.abort();
  });
}

function rehearsalPorts(ports: GatewayPorts, { store, sessionMemory }: RehearsedStore): GatewayPorts {
  const { gatewayId, release, zone, circuitMachine, corsOrigins, clock, random, keepAliveMs } = ports;
  return {
    ...{ gatewayId, release, zone, circuitMachine, corsOrigins, clock, random, keepAliveMs },
    services: storedServices(rehearsalStore(store, clock), zone, clock, () => 'drama'),
    sessionMemory,
    obstacle: () => null,
    storeState: () => ({}),
    accessPolicy: allowEverything,
    levels: new AchievedLevels(),
    settings: new LiveSettings(),
    secrets: [{ id: 'warm-up', key: random.bytes(32) }],
    log: pino({ enabled: false }, { write() {} }),
  };
}
