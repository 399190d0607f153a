/**
 * The Nest transport of a store node. Nest has no lifecycle hook that runs after a transport has started to listen, or before it
 * drains, so providers register with `onListening` and `onDraining` in their constructors.
 */
import { WireTransport } from '@app/wire/nest';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { defer } from 'rxjs';
import { type CreatedNode, DRAIN_GRACE_MS } from '../server/create-node.js';
import { HOT_MESSAGES } from '../server/node-messages.js';
import { RUNNING_NODE } from './tokens.js';

@Injectable()
export class StoreTransport extends WireTransport implements OnApplicationShutdown {
  readonly #listeningTasks: (() => void | Promise<void>)[] = [];
  readonly #drainingTasks: (() => void)[] = [];

  constructor(@Inject(RUNNING_NODE) private readonly running: CreatedNode) {
    super({ server: running.server, address: running.address, drainGraceMs: DRAIN_GRACE_MS });
    running.messages.serveDirectly(running.server, HOT_MESSAGES);
  }

  /** Adds a task that runs once the node is listening. `listen` waits for each task in turn, and fails if a task fails. */
  onListening(task: () => void | Promise<void>): void {
    this.#listeningTasks.push(task);
  }

  /** Adds a task that runs just before the node starts to drain. */
  onDraining(task: () => void): void {
    this.#drainingTasks.push(task);
  }

  override listen(callback: (error?: unknown) => void): void {
    defer(() => this.#listen()).subscribe({ error: callback, complete: callback });
  }

  /**
   * Drains the node. Nest calls this method when the application closes. For a grace period other than 5,000 ms, call it before
   * closing the application.
   */
  override close(graceMs = DRAIN_GRACE_MS): Promise<void> {
    for (const task of this.#drainingTasks.splice(0)) task();
    return this.running.drain(graceMs);
  }

  async onApplicationShutdown(): Promise<void> {
    await this.running.stop();
  }

  async #listen(): Promise<void> {
    await new Promise<void>((resolve, reject) => super.listen((error) => (error === undefined ? resolve() : reject(error))));
    this.running.setPort(this.port!);
    for (const task of this.#listeningTasks) await task();
  }
}
