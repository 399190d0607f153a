/**
 * Unix sockets through which the processes of one host reach each other's ports, because a host cannot always reach the address
 * that it advertises. Each port has a socket in a private directory. A caller that finds none there uses the network.
 */
import { chmodSync, closeSync, constants, fstatSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import type { Cancel } from '@app/time';

/** Passes the sockets to a child process. It is not a setting. */
const VARIABLE = 'PARENT_LOCAL_SOCKETS';

export class LocalSockets {
  #opened: string | undefined;

  /** Returns the sockets of the parent process, if it has passed its `variables`. */
  static inherited(environment: Readonly<Record<string, string | undefined>>): LocalSockets | undefined {
    const text = environment[VARIABLE];
    if (text === undefined) return undefined;
    const { host, directory } = JSON.parse(text) as { host: string; directory?: string };
    return new LocalSockets(host, () => directory);
  }

  /**
   * @param host the address that the host advertises
   * @param directory returns the directory, or undefined as long as there is none
   */
  constructor(
    private readonly host: string,
    private readonly directory: () => string | undefined,
  ) {}

  /** Returns the environment variables with which a child process can use these sockets. */
  variables(): Record<string, string> {
    return { [VARIABLE]: JSON.stringify({ host: this.host, directory: this.directory() }) };
  }

  /**
   * Accepts the local connections to a port. Bind the port first, because this replaces the socket of its previous owner.
   * @param onFailure called if the socket cannot be created
   */
  listen(port: number, accept: (socket: Socket) => void, onFailure: (error: Error) => void = () => {}): Cancel {
    const server = createServer(accept).on('error', onFailure);
    try {
      const file = this.#fileOf(port);
      if (file === undefined) return () => {};
      rmSync(file, { force: true });
      server.listen({ path: file, exclusive: true });
    } catch (error) {
      onFailure(error as Error);
    }
    return () => void server.close();
  }

  /** Returns null if the address belongs to another host. The socket fails if no process of this host listens on the port. */
  connect({ host, port }: { readonly host: string; readonly port: number }): Socket | null {
    try {
      const file = host === this.host ? this.#fileOf(port) : undefined;
      return file === undefined ? null : connect(file);
    } catch {
      return null;
    }
  }

  #fileOf(port: number): string | undefined {
    this.#opened ??= openPrivately(this.directory());
    return this.#opened && `${this.#opened}/${port}`;
  }
}

/** Returns a short path to the directory, because the path of a socket can have only 107 bytes. It needs Linux. */
function openPrivately(directory: string | undefined): string | undefined {
  if (directory === undefined || process.platform !== 'linux') return undefined;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const descriptor = openSync(directory, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    if (fstatSync(descriptor).uid !== process.geteuid!()) throw new Error(`${directory} belongs to another user`);
    // Kubernetes can open a volume's directories to its group.
    chmodSync(directory, 0o700);
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
  return `/proc/self/fd/${descriptor}`;
}
