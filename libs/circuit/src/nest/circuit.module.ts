/** Provides the circuits of one Nest application to all of its modules, for `@Protect` and as a `CircuitRegistry`. */
import { type DynamicModule, Global, Inject, Module, type OnApplicationShutdown } from '@nestjs/common';
import { systemClock } from '@app/time';
import { type CircuitPolicy, generalCall } from '../circuit-policy.js';
import { type CircuitMaker, CircuitRegistry } from '../circuit-registry.js';
import { opossumCircuit } from '../opossum-circuit.js';
import { ownCircuit } from '../own-circuit.js';
import { CIRCUIT_OPTIONS, type CircuitModuleOptions, ConfigurableModuleClass } from './circuit-options.js';
import { HttpErrorsModule } from './http-errors.module.js';
import { MethodProtections } from './method-protections.js';

@Global()
@Module({
  imports: [HttpErrorsModule],
  providers: [{ provide: CircuitRegistry, useFactory: registryOf, inject: [CIRCUIT_OPTIONS] }, MethodProtections],
  exports: [CircuitRegistry, MethodProtections],
})
export class CircuitModule extends ConfigurableModuleClass implements OnApplicationShutdown {
  constructor(@Inject(CircuitRegistry) private readonly registry: CircuitRegistry) {
    super();
  }

  static override forRoot(options: CircuitModuleOptions = {}): DynamicModule {
    return super.forRoot(options);
  }

  /** Runs after the last response has been sent, because requests still need the circuits during a drain. */
  onApplicationShutdown(): void {
    this.registry.stop();
  }
}

function registryOf({ policies = {}, machine = 'opossum', clock = systemClock }: CircuitModuleOptions): CircuitRegistry {
  const make: CircuitMaker = machine === 'own' ? (name, policy) => ownCircuit(name, policy, clock) : opossumCircuit;
  const completed = Object.entries(policies).map(([name, policy]) => [name, withDefaults(policy)]);
  return new CircuitRegistry(Object.fromEntries(completed), make, generalCall);
}

/** Copies getters instead of their values, because a policy can use them to change its timeout at run time. */
const withDefaults = (policy: Partial<CircuitPolicy>): CircuitPolicy =>
  Object.defineProperties({ ...generalCall }, Object.getOwnPropertyDescriptors(policy));
