/** Holds one circuit per dependency and instance, so that a dead node does not block the others. */
import { assert } from '@app/contracts';
import { Subject, type Observable } from 'rxjs';
import { assertPolicy, type CircuitPolicy } from './circuit-policy.js';
import type { Circuit, Transition } from './circuit.js';

/** The policies of a `CircuitRegistry`, keyed by dependency name. A name must not contain a slash. */
export type CircuitPolicies = Readonly<Record<string, CircuitPolicy>>;

/** Creates a circuit, with either `ownCircuit` or `opossumCircuit`. */
export type CircuitMaker = (name: string, policy: CircuitPolicy) => Circuit;

export class CircuitRegistry {
  readonly #circuits = new Map<string, Circuit>();
  readonly #transitions = new Subject<Transition>();
  /** State changes of all current and future circuits. Hot; completes at `stop`. */
  readonly transitions$: Observable<Transition> = this.#transitions.asObservable();
  #stopped = false;

  /**
   * @param defaultPolicy the policy of dependencies that are missing from `policies`
   * @throws InvariantViolation if a policy is invalid, or a dependency's name contains a slash
   */
  constructor(
    private readonly policies: CircuitPolicies,
    private readonly make: CircuitMaker,
    private readonly defaultPolicy?: CircuitPolicy,
  ) {
    for (const [dependency, policy] of Object.entries(policies)) {
      assert(!dependency.includes('/'), `a dependency's name must not contain a slash: ${dependency}`);
      assertPolicy(policy);
    }
  }

  /**
   * Returns the circuit, creating it if necessary.
   * @throws InvariantViolation if the dependency has no policy, or the registry has stopped
   */
  circuit(dependency: string, instance?: string): Circuit {
    const name = nameOf(dependency, instance);
    const known = this.#circuits.get(name);
    if (known !== undefined) return known;
    assert(!this.#stopped, `no circuit ${name}: the registry has stopped`);
    const policy = Object.hasOwn(this.policies, dependency) ? this.policies[dependency] : this.defaultPolicy;
    assert(policy !== undefined, `no circuit policy for ${dependency}`);
    const circuit = this.make(name, policy);
    this.#circuits.set(name, circuit);
    circuit.transitions$.subscribe((transition) => this.#transitions.next(transition));
    return circuit;
  }

  /** Stops and removes the circuit of an instance that has been permanently removed. Does nothing if there is no such circuit. */
  retire(dependency: string, instance?: string): void {
    const name = nameOf(dependency, instance);
    this.#circuits.get(name)?.stop();
    this.#circuits.delete(name);
  }

  /** Returns the current circuits in order of creation. */
  all(): readonly Circuit[] {
    return [...this.#circuits.values()];
  }

  stop(): void {
    this.#stopped = true;
    for (const circuit of this.#circuits.values()) circuit.stop();
    this.#circuits.clear();
    this.#transitions.complete();
  }
}

const nameOf = (dependency: string, instance?: string): string =>
  instance === undefined ? dependency : `${dependency}/${instance}`;
