/**
 * Opens TCP connections from a host on behalf of the test. A process on the host connects, and passes the socket to the test, where
 * it continues to belong to the host's network.
 */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { Agent } from 'undici';
import type { Host } from './host.js';

const PROGRAM = `
  process.on('message', ({ id, host, port }) => {
    // Paused, so that this process does not read what the server sends first.
    const socket = require('node:net').connect({ host, port, timeout: 1000 }).pause();
    socket.once('connect', () => process.send({ id }, socket.setTimeout(0)));
    socket.once('timeout', () => socket.destroy(new Error('connect timed out')));
    socket.once('error', ({ message }) => process.send({ id, message }));
  });`;

type Reply = { readonly id: number; readonly message?: string };

export class Dialer {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, PromiseWithResolvers<Socket>>();
  #count = 0;

  /** Sends the requests of `fetch` from the host. */
  readonly dispatcher = this.newAgent();

  constructor(host: Host) {
    this.#child = host.spawn([process.execPath, '-e', PROGRAM], ['ignore', 'inherit', 'inherit', 'ipc']);
    this.#child.on('message', ({ id, message }: Reply, socket) => {
      // A connection that breaks while it is being passed causes a second reply.
      if (!this.#waiting.has(id)) return void (socket as Socket | undefined)?.destroy();
      const { resolve, reject } = this.#waiting.get(id)!;
      this.#waiting.delete(id);
      if (socket) resolve(socket as Socket);
      else reject(Object.assign(new Error(message), { code: 'ECONNREFUSED' }));
    });
  }

  /** Returns a dispatcher with its own connections. */
  newAgent(options: Agent.Options = {}): Agent {
    return new Agent({
      ...options,
      connect: ({ hostname, port }, settle) =>
        void this.connect(hostname, Number(port || 80)).then(
          (socket) => settle(null, socket),
          (error: Error) => settle(error, null),
        ),
    });
  }

  /** @throws Error with the code ECONNREFUSED if there is no connection within a second, which tells a device that nothing was sent */
  connect(host: string, port: number): Promise<Socket> {
    const id = this.#count++;
    this.#waiting.set(id, Promise.withResolvers());
    this.#child.send({ id, host, port });
    return this.#waiting.get(id)!.promise;
  }
}
