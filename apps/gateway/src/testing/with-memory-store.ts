/** Runs an existing application without a cluster. */
import type { TestingModuleBuilder } from '@nestjs/testing';
import { MemoryListStore } from '@app/list-store/testing';
import { guardedStore } from '@app/privacy';
import { systemClock } from '@app/time';
import { PLACEMENT, type Placement } from '../application/placement.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { StoreConnection } from '../store/store-connection.js';
import { memoryConnection, TEST_SECRETS, type TestGatewayOptions } from './create-test-gateway.js';

const NOWHERE: Placement = { connection: { seeds: [], clusterId: 'test', zone: 'zone-a', name: 'gateway-a' }, host: null };

/**
 * Makes the `TriptychModule` of a testing module keep its lists in memory. The options that locate a cluster are ignored, so they
 * can be undefined. For a gateway, use `createTestGateway`.
 * @returns the builder
 */
export function withMemoryStore(
  builder: TestingModuleBuilder,
  { fakes }: Pick<TestGatewayOptions, 'fakes'> = {},
): TestingModuleBuilder {
  const store = guardedStore({ store: fakes?.store ?? new MemoryListStore(systemClock) }, systemClock);
  builder.overrideProvider(PLACEMENT).useValue(NOWHERE);
  builder.overrideProvider(SECRETS).useValue(TEST_SECRETS);
  return builder.overrideProvider(StoreConnection).useValue(memoryConnection({ store, replacements: fakes?.services ?? {} }));
}
