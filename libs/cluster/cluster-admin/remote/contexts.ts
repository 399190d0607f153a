/**
 * Stores an operator's credentials as named contexts. Only their owner can read the files.
 *
 *     current-context                  the name of the default context
 *     contexts/NAME/credential.pem     the operator's certificate and private key
 *     contexts/NAME/context.json       the cluster, and the addresses and keys of its store nodes; updated on use
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { NamedProcess } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import type { Address, Environment } from '@app/environment';
import { replaceFile } from '@app/files';
import { CommandError, commandTo, UsageError } from '@app/terminal';
import type { KnownCluster } from './entry-point.js';

export interface StoredContext {
  readonly clusterId: string;
  readonly operator: string;
  /** An address to try first, such as that of a forwarded port. */
  readonly address?: Address | undefined;
  /** The admin ports of the store nodes. */
  readonly nodes: readonly (Address & { readonly key: string })[];
}

const NAME = /^\w[\w.-]{0,63}$/;

export const nodesOf = (processes: readonly NamedProcess[]): StoredContext['nodes'] =>
  processes.flatMap(({ role, key, address }) =>
    role === 'store' && address !== null ? { host: address.host, port: address.adminPort, key } : [],
  );

export class Contexts {
  /** Null if the environment names no home directory. */
  readonly #directory: string | null;

  constructor({ TRIPTYCH_CONFIG_DIR: own, XDG_CONFIG_HOME: shared, HOME: home }: Environment) {
    const parent = shared || (home && path.join(home, '.config'));
    this.#directory = own || (parent && path.join(parent, 'triptych')) || null;
  }

  names(): string[] {
    if (this.#directory === null || !existsSync(this.#in('contexts'))) return [];
    return readdirSync(this.#in('contexts')).filter((name) => NAME.test(name) && this.has(name));
  }

  /** @throws UsageError if the name is malformed */
  has(name: string): boolean {
    return existsSync(this.fileOf(name, 'context.json'));
  }

  current(): string | null {
    if (this.#directory === null || !existsSync(this.#in('current-context'))) return null;
    return readFileSync(this.#in('current-context'), 'utf8').trim() || null;
  }

  use(name: string): void {
    this.read(name);
    replaceFile(this.#in('current-context'), `${name}\n`);
  }

  /** @throws CommandError if there is no such context, or its file is damaged */
  read(name: string): StoredContext {
    const file = this.fileOf(name, 'context.json');
    if (!existsSync(file)) {
      const remedy = this.names().length > 0 ? `choose one of ${this.names().join(', ')}` : `run ${commandTo('context', 'add')}`;
      throw new CommandError(`there is no context ${JSON.stringify(name)}: ${remedy}`);
    }
    try {
      return JSON.parse(readFileSync(file, 'utf8')) as StoredContext;
    } catch (error) {
      throw new CommandError(`cannot read ${file}: ${(error as Error).message}`, { cause: error });
    }
  }

  write(name: string, context: StoredContext): void {
    replaceFile(this.fileOf(name, 'context.json'), `${JSON.stringify(context, null, 2)}\n`);
  }

  writeCredential(name: string, { certificate, key }: CertifiedKey, file = 'credential.pem'): void {
    mkdirSync(this.fileOf(name, '.'), { recursive: true, mode: 0o700 });
    replaceFile(this.fileOf(name, file), certificate + key);
  }

  remove(name: string): void {
    rmSync(this.fileOf(name, '.'), { recursive: true, force: true });
    if (this.current() === name) rmSync(this.#in('current-context'));
  }

  /**
   * Returns what a command needs in order to connect. The stored list of nodes is updated whenever the cluster reports a
   * different list.
   */
  open(name: string, file = 'credential.pem'): KnownCluster {
    let context = this.read(name);
    const pem = readFileSync(this.fileOf(name, file), 'utf8');
    return {
      credential: { certificate: pem, key: pem },
      nodes: () => ({
        addresses: [...(context.address ? [context.address] : []), ...context.nodes],
        keys: context.nodes.map(({ key }) => key),
      }),
      learn: ({ processes }) => {
        const nodes = nodesOf(processes);
        if (JSON.stringify(nodes) === JSON.stringify(context.nodes)) return;
        context = { ...context, nodes };
        try {
          this.write(name, context);
        } catch {
          // Ignore the failure: the directory may be read-only, for example if it is a mounted secret.
        }
      },
    };
  }

  /** @throws UsageError if the name is malformed */
  fileOf(name: string, file: string): string {
    if (NAME.test(name)) return this.#in('contexts', name, file);
    throw new UsageError(`the context name is ${JSON.stringify(name)}: expected 1 to 64 characters of A-Z a-z 0-9 _ . -`);
  }

  #in(...names: string[]): string {
    if (this.#directory === null) throw new CommandError('cannot store contexts without HOME or TRIPTYCH_CONFIG_DIR');
    return path.join(this.#directory, ...names);
  }
}
