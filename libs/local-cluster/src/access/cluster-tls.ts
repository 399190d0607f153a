import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { certificateDirectory } from '@app/certificates';
import { issueCertificates, OWN_CALLS, type PlannedProcess } from '@app/cluster-admin';
import { BACKUP_ROLE } from '@app/contracts';
import type { TlsMode } from '@app/environment';

const RENEWAL_CHECK_MS = 24 * 60 * 60 * 1000;

/** Issues and renews the certificates for TLS between the processes of a local cluster. */
export class ClusterTls {
  readonly #renewal: NodeJS.Timeout;
  /** The folders with the certificates that other regions have issued to this one, by their cluster ids. */
  readonly #foreign = new Map<string, string>();
  readonly #stores = new Set<PlannedProcess>();

  /** @param mode the mode for processes that are added or reconfigured from now on */
  constructor(
    private readonly store: { readonly directory: string; readonly clusterId: string },
    public mode: TlsMode,
    warn: (line: string) => void,
  ) {
    this.#renewal = setInterval(() => {
      try {
        if (this.mode !== 'off') issueCertificates(store, []);
      } catch (error) {
        warn(`warning: ${(error as Error).message}`);
      }
    }, RENEWAL_CHECK_MS).unref();
  }

  close(): void {
    clearInterval(this.#renewal);
  }

  /** Makes another region issue and renew the certificate that this region's store nodes present to it. */
  certifyFor({ store }: ClusterTls): void {
    if (this.mode === 'off') return;
    const own = { role: 'region', name: this.store.clusterId };
    issueCertificates(store, [own]);
    this.#foreign.set(store.clusterId, certificateDirectory(store.directory, own));
    for (const child of this.#stores) this.#linkForeign(child);
  }

  /** Returns the TLS variables of a process, and issues its certificate if necessary. */
  environmentFor(child: PlannedProcess): NodeJS.ProcessEnv {
    if (child.role === 'round-robin') return {};
    if (this.mode === 'off') return { TRIPTYCH_TLS: 'off', TRIPTYCH_TLS_DIR: undefined };
    // A store node runs scheduled backups under its own name.
    const backup = child.role === 'store' ? [{ role: BACKUP_ROLE, name: child.name }] : [];
    issueCertificates(this.store, [child, OWN_CALLS, ...backup]);
    if (child.role === 'store') this.#linkForeign(child);
    return { TRIPTYCH_TLS: this.mode, TRIPTYCH_TLS_DIR: certificateDirectory(this.store.directory, child) };
  }

  #linkForeign(child: PlannedProcess): void {
    this.#stores.add(child);
    for (const [clusterId, issued] of this.#foreign) {
      const link = path.join(certificateDirectory(this.store.directory, child), 'regions', clusterId);
      mkdirSync(path.dirname(link), { recursive: true });
      rmSync(link, { force: true });
      symlinkSync(issued, link);
    }
  }
}
