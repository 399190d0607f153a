import { ConfigurableModuleBuilder } from '@nestjs/common';
import type { Clock } from '@app/time';
import type { CircuitPolicy } from '../circuit-policy.js';
import type { CircuitStatistics } from '../circuit.js';
import type { ExtraLoadPolicy } from '../operators/extra-load-budget.js';

/** The circuit policies and the budget for retries and hedges that `CircuitModule` gives an application. */
export interface CircuitModuleOptions {
  /** Policies by circuit name. Omitted circuits and fields get their values from `generalCall`. */
  readonly policies?: Readonly<Record<string, Partial<CircuitPolicy>>>;
  /** The state machine of the circuits. Default: 'opossum', which always uses the system clock. */
  readonly machine?: CircuitStatistics['machine'];
  /** Default: the system clock. For virtual time, also set `machine` to 'own'. */
  readonly clock?: Clock;
  /** The application's budget for the retries and hedges of `@Protect`. Default: `tenPercentMore`. */
  readonly extraLoad?: ExtraLoadPolicy;
}

export const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN: CIRCUIT_OPTIONS } =
  new ConfigurableModuleBuilder<CircuitModuleOptions>({ moduleName: 'Circuit' }).setClassMethodName('forRoot').build();
