/** Provides one `CircuitRegistry` to a Nest application and stops it on shutdown. The gateway uses it for its services. */
import { Module, type DynamicModule, type OnApplicationShutdown } from '@nestjs/common';
import { systemClock, type Clock } from '@app/time';
import { CircuitRegistry, type CircuitMaker, type CircuitPolicies } from '../circuit-registry.js';
import type { CircuitStatistics } from '../circuit.js';
import { opossumCircuit } from '../opossum-circuit.js';
import { ownCircuit } from '../own-circuit.js';

export interface CircuitModuleOptions {
  readonly policies: CircuitPolicies;
  readonly machine: CircuitStatistics['machine'];
  /** Used only by the `own` machine. Defaults to the system clock. */
  readonly clock?: Clock;
}

@Module({})
export class CircuitModule implements OnApplicationShutdown {
  constructor(private readonly registry: CircuitRegistry) {}

  static forRoot({ policies, machine, clock = systemClock }: CircuitModuleOptions): DynamicModule {
    const make: CircuitMaker = machine === 'own' ? (name, policy) => ownCircuit(name, policy, clock) : opossumCircuit;
    return {
      module: CircuitModule,
      global: true,
      providers: [{ provide: CircuitRegistry, useFactory: () => new CircuitRegistry(policies, make) }],
      exports: [CircuitRegistry],
    };
  }

  /** Runs after the last response has been sent, because requests still need the circuits during a drain. */
  onApplicationShutdown(): void {
    this.registry.stop();
  }
}
