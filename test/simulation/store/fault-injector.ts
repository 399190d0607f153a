/** Injects a sequence of faults into a running cluster, and triggers the message traps that faults have set. */
import { between, type FaultScene, type Trap } from './fault.js';
import { pickFault } from './faults.js';

export interface FaultInjectorScene extends FaultScene {
  after(delayMs: number, task: () => void): void;
}

const FAULT_EVERY_MS: readonly [number, number] = [800, 6_000];

export class FaultInjector {
  readonly #traps = new Set<{ readonly name: string; readonly trap: Trap }>();

  constructor(private readonly scene: FaultInjectorScene) {}

  begin(): void {
    const { cluster, random } = this.scene;
    this.scene.after(between(random, FAULT_EVERY_MS), () => {
      if (!this.scene.isHarming) return;
      const up = cluster.nodes.filter((name) => cluster.isUp(name));
      if (up.length > 0) {
        const fault = pickFault(random);
        const undo = fault.begin(this.scene, random.pick(up));
        if (undo !== null) {
          this.scene.recordFault(fault.name);
          this.scene.after(between(random, fault.lastsMs), undo);
        }
      }
      this.begin();
    });
  }

  setTrap(name: string, withinMs: number, trap: Trap): void {
    const set = { name, trap };
    this.#traps.add(set);
    this.scene.after(withinMs, () => this.#traps.delete(set));
  }

  /** Offers an arriving message to the traps. Returns whether to deliver it. */
  springTraps(message: Parameters<Trap>[0]): boolean {
    for (const set of this.#traps) {
      const fate = this.scene.isHarming ? set.trap(message) : null;
      if (fate === null) continue;
      this.#traps.delete(set);
      this.scene.recordFault(set.name);
      return fate === 'delivered';
    }
    return true;
  }
}
