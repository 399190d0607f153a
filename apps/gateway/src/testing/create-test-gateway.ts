/** Runs a gateway's modules without a cluster, for tests with supertest. */
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { TestingModuleBuilder } from '@nestjs/testing';
import type { FastifyInstance } from 'fastify';
import { type Principal, TriptychError } from '@app/contracts';
import { gatewayConfiguration } from '@app/environment';
import { countingSessionMemory, MemoryListStore } from '@app/list-store/testing';
import { guardedStore } from '@app/privacy';
import type { FakeServices } from '@app/films/testing';
import { processIdentity } from '@app/store';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { tcpNetwork } from '@app/wire';
import { AccessControl } from '@app/nest/access/access-control';
import type { Authenticator, Caller } from '@app/nest/access/caller';
import { ownLists } from '@app/nest/access/policy';
import { isUserId } from '@app/nest/access/user-ids';
import { CONFIGURATION, SECRETS } from '@app/nest/configuration/gateway-options';
import { Drain, DRAIN_LIMITS } from '@app/nest/http/drain';
import { gatewayOf } from '@app/nest/process/create-gateway';
import { StoreConnection } from '@app/nest/store/store-connection';
import { ACCESS_POLICY, CLOCK, DEFAULT_CLOCK } from '@app/nest/tokens';
import { testClock } from './test-clock.js';

export const TEST_SECRETS = [{ id: 'k1', key: Buffer.from('a cluster secret of 32 bytes ...') }];

/** The required variables. Nothing connects to these addresses or reads these files. */
export const ENVIRONMENT = {
  TRIPTYCH_NODE_ID: 'gateway-a',
  TRIPTYCH_ZONE: 'zone-a',
  TRIPTYCH_REGION: 'local',
  TRIPTYCH_CLUSTER_ID: 'test',
  TRIPTYCH_MEMBERS: JSON.stringify([{ node: 'a1', zone: 'zone-a', region: 'local', host: '127.0.0.1', port: 1, weight: 1 }]),
  TRIPTYCH_SEEDS: '127.0.0.1:1',
  TRIPTYCH_PORT_HTTP: '1',
  TRIPTYCH_PORT_ADMIN: '1',
  TRIPTYCH_SECRET_FILE: 'unused',
  TRIPTYCH_ADMIN_TOKEN_FILE: 'unused',
  TRIPTYCH_LOG_LEVEL: 'error',
};

/** The data, access control and variables of a gateway that `createTestGateway` runs in memory. */
export interface TestGatewayOptions {
  /**
   * The built-in services and the store, to which a test can add data and faults. Create them with `systemClock`. Default: an
   * empty store.
   */
  readonly fakes?: FakeServices<Clock>;
  /**
   * Enables access control with unsigned tokens: `Authorization: Bearer ann` is the user `ann`, `Bearer service:NAME` a service,
   * and `Bearer admin:NAME` an administrator. Default: false.
   */
  readonly accessControl?: boolean;
  /** TRIPTYCH_* variables. `process.env` is ignored. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Runs before the routes are registered, like the second argument of `runGateway`. */
  readonly configure?: (app: NestFastifyApplication) => unknown;
}

/**
 * Compiles a testing module that imports `GatewayModule`, with the store in memory. Pass `app.getHttpServer()` to supertest, and
 * close the application after the test.
 */
export function createTestGateway(
  builder: TestingModuleBuilder,
  { fakes, accessControl, environment, configure }: TestGatewayOptions = {},
): Promise<NestFastifyApplication> {
  builder.overrideProvider(SECRETS).useValue(TEST_SECRETS);
  builder.overrideProvider(DEFAULT_CLOCK).useValue(testClock);
  // The grace period would not end while a test's timers stand still.
  const factory = (clock: Clock): Drain => new Drain(clock, { ...DRAIN_LIMITS, graceMs: 0 });
  builder.overrideProvider(Drain).useFactory({ factory, inject: [CLOCK] });
  if (accessControl === true) {
    builder.overrideProvider(AccessControl).useValue({ authenticator: unsignedTokens, unavailableReason: () => null });
    builder.overrideProvider(ACCESS_POLICY).useValue(ownLists);
  }
  return start(inMemory(builder, connectionTo(fakes), environment), configure);
}

/** @internal Returns a connection whose services and lists obey the rules of the fakes. */
export function connectionTo(fakes: FakeServices<Clock> | undefined): StoreConnection {
  const memoryStore = fakes?.store ?? new MemoryListStore(systemClock);
  return memoryConnection({
    store: guardedStore({ store: memoryStore }, systemClock),
    memoryStore,
    replacements: fakes?.services ?? {},
    hostList: (declaration, list) => fakes?.listOfApplication(declaration, list) ?? list,
  });
}

const unsignedTokens: Authenticator = {
  recall(authorization = ''): Caller | null {
    const [, kind = 'device', name] = /^Bearer (?:(service|admin):)?(.+)$/.exec(authorization) ?? [];
    return isUserId(name) ? { principal: { kind: kind as Principal['kind'], name }, expiresAtMs: Infinity } : null;
  },
  identify(authorization): Caller {
    const caller = this.recall(authorization);
    if (caller === null) throw new TriptychError('AUTHENTICATION_REQUIRED', 'a test gateway needs "Authorization: Bearer USER"');
    return caller;
  },
};

export function memoryConnection(
  parts: Pick<StoreConnection, 'store' | 'replacements'> & Partial<StoreConnection>,
): StoreConnection {
  const identity = processIdentity({ clusterId: 'test', name: 'gateway-a', role: 'gateway' });
  const wire = { identity, network: tcpNetwork(), clock: systemClock, random: systemRandom };
  return { sessionMemory: countingSessionMemory, wire, obstacle: () => null, isInMemory: true, ...parts };
}

/** Replaces the providers that read the environment and connect to a cluster. */
export function inMemory(
  builder: TestingModuleBuilder,
  connection: StoreConnection,
  environment?: TestGatewayOptions['environment'],
): TestingModuleBuilder {
  builder.overrideProvider(CONFIGURATION).useValue(gatewayConfiguration({ ...ENVIRONMENT, ...environment }));
  return builder.overrideProvider(StoreConnection).useValue(connection);
}

export async function start(
  builder: TestingModuleBuilder,
  configure?: TestGatewayOptions['configure'],
): Promise<NestFastifyApplication> {
  const module = await builder.compile();
  const app = await gatewayOf((adapter) => module.createNestApplication<NestFastifyApplication>(adapter));
  await configure?.(app);
  await app.init();
  const server: FastifyInstance = app.getHttpAdapter().getInstance();
  await server.ready();
  return app;
}
