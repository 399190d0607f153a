import {
  ConfigurableModuleBuilder,
  type DynamicModule,
  type ExistingProvider,
  type FactoryProvider,
  Global,
  Logger,
  Module,
  type ValueProvider,
} from '@nestjs/common';
import { connectCache, ZonedCache } from '@app/cache';
import { HttpErrorsModule } from '@app/circuit/nest';
import { zoneId } from '@app/contracts';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { systemClock, systemRandom } from '@app/time';
import { allowEverything } from './access/policy.js';
import { ApplicationModule } from './application/application.module.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, DEFAULT_CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from './tokens.js';
import { ClusterConnection } from './store/cluster-connection.js';
import { StoreConnection } from './store/store-connection.js';
import {
  GIVEN_OPTIONS,
  type JoinedOptions,
  type ReplicaOptions,
  TRIPTYCH_OPTIONS,
  type TriptychModuleOptions,
} from './store/triptych-options.js';
import { ServicesModule } from './services/services.module.js';

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<TriptychModuleOptions | JoinedOptions | ReplicaOptions>({
  optionsInjectionToken: GIVEN_OPTIONS,
})
  .setClassMethodName('forRoot')
  .setExtras({}, (module) => ({ ...module, imports: [...(module.imports ?? []), ApplicationModule], exports: [GIVEN_OPTIONS] }))
  .build();

function fromOptions<T>(
  provide: FactoryProvider['provide'],
  useFactory: (options: TriptychModuleOptions) => T,
): FactoryProvider<T> {
  return { provide, useFactory, inject: [TRIPTYCH_OPTIONS] };
}

const ENVIRONMENT: readonly (ExistingProvider | FactoryProvider | ValueProvider)[] = [
  { provide: DEFAULT_CLOCK, useValue: systemClock },
  { provide: CLOCK, useExisting: DEFAULT_CLOCK },
  { provide: RANDOM, useValue: systemRandom },
  { provide: CIRCUIT_MACHINE, useValue: 'opossum' },
  fromOptions(LOG, ({ log }) => log ?? nestLog()),
  fromOptions(TRACING, ({ tracing }) => tracing ?? null),
  fromOptions(ACCESS_POLICY, ({ accessPolicy }) => accessPolicy ?? allowEverything),
  fromOptions(LiveSettings, ({ defaultSettings }) => new LiveSettings({ ...DEFAULT_SETTINGS, ...defaultSettings })),
  fromOptions<ProcessName>(ProcessName, ({ name, zone, release = null }) => ({
    name: name ?? `app-${Buffer.from(systemRandom.bytes(4)).toString('hex')}`,
    zone: zoneId(zone),
    release,
  })),
];

const CACHE: FactoryProvider<ZonedCache> = {
  provide: ZonedCache,
  inject: [StoreConnection, ProcessName],
  useFactory: ({ cache }: StoreConnection, { zone }: ProcessName) => cache ?? connectCache({ zone, nodes: [] }),
};

/** Connects a Nest application to a cluster. It adds no routes, and works on any HTTP platform. `GatewayModule` includes it. */
@Global()
@Module({
  imports: [ServicesModule, HttpErrorsModule],
  providers: [...ENVIRONMENT, { provide: StoreConnection, useClass: ClusterConnection }, CACHE],
  exports: [...ENVIRONMENT.map(({ provide }) => provide), StoreConnection, ZonedCache],
})
export class TriptychModule extends ConfigurableModuleClass {}

/** Returns the module for a gateway, which has its own HTTP layer, agent and secrets. */
export const triptychOfGateway = (options: Omit<FactoryProvider<TriptychModuleOptions>, 'provide'>): DynamicModule => ({
  module: TriptychModule,
  providers: [{ provide: TRIPTYCH_OPTIONS, ...options }],
  exports: [TRIPTYCH_OPTIONS],
});

function nestLog(): Log {
  const logger = new Logger('Triptych');
  const at =
    (level: 'debug' | 'log' | 'warn' | 'error'): Log['info'] =>
    (fields, message) => {
      const { err, ...others } = fields as { readonly err?: unknown };
      logger[level](`${message} ${JSON.stringify(others)}${err instanceof Error ? `\n${err.stack}` : ''}`);
    };
  return { debug: at('debug'), info: at('log'), warn: at('warn'), error: at('error') };
}
