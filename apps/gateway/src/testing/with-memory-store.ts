/** Runs an existing application without a cluster. */
import type { TestingModuleBuilder } from '@nestjs/testing';
import { PLACEMENT, type Placement } from '@app/nest/application/placement';
import { SECRETS } from '@app/nest/configuration/gateway-options';
import { StoreConnection } from '@app/nest/store/store-connection';
import { DEFAULT_CLOCK } from '@app/nest/tokens';
import { connectionTo, TEST_SECRETS, type TestGatewayOptions } from './create-test-gateway.js';
import { testClock } from './test-clock.js';

const NOWHERE: Placement = {
  connection: { seeds: [], clusterId: 'test', zone: 'zone-a', name: 'gateway-a', secretFile: undefined },
  host: null,
};

/**
 * Makes the `TriptychModule` of a testing module keep its lists in memory. The options that locate a cluster are ignored, so they
 * can be undefined. For a gateway, use `createTestGateway`.
 * @returns the builder
 */
export function withMemoryStore(
  builder: TestingModuleBuilder,
  { fakes }: Pick<TestGatewayOptions, 'fakes'> = {},
): TestingModuleBuilder {
  builder.overrideProvider(PLACEMENT).useValue(NOWHERE);
  builder.overrideProvider(SECRETS).useValue(TEST_SECRETS);
  builder.overrideProvider(DEFAULT_CLOCK).useValue(testClock);
  return builder.overrideProvider(StoreConnection).useValue(connectionTo(fakes));
}
