import { ConfigurableModuleBuilder, Global, Module } from '@nestjs/common';
import { CLUSTER_AGENT } from '@app/cluster-agent';
import { CONFIGURATION_PROVIDERS, TRIPTYCH_OPTIONS_FACTORY } from './configuration/configuration-providers.js';
import {
  CONFIGURATION,
  GATEWAY_ACCESS,
  GATEWAY_OPTIONS,
  type GatewayModuleOptions,
  LOGGER,
  SECRETS,
} from './configuration/gateway-options.js';
import { HealthModule } from './health/health.module.js';
import { HttpLayerModule } from './http/http-layer.module.js';
import { triptychOfGateway } from './triptych.module.js';

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<GatewayModuleOptions>({
  optionsInjectionToken: GATEWAY_OPTIONS,
})
  .setClassMethodName('forRoot')
  .build();

/** What every gateway has: the store connection, admission control, authentication and the health checks. */
@Global()
@Module({
  imports: [triptychOfGateway(TRIPTYCH_OPTIONS_FACTORY), HttpLayerModule, HealthModule],
  providers: [...CONFIGURATION_PROVIDERS],
  exports: [GATEWAY_OPTIONS, CONFIGURATION, GATEWAY_ACCESS, LOGGER, SECRETS, CLUSTER_AGENT.gateway],
})
export class GatewayModule extends ConfigurableModuleClass {}
