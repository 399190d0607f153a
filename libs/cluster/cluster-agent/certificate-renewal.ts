/** Renews a process's managed certificate when it is due. Does nothing if the cluster does not manage the certificates. */
import path from 'node:path';
import { NEVER, type Observable } from 'rxjs';
import type { CertifiedKey } from '@app/certificates';
import type { CertifiedName } from '@app/contracts';
import { ManagedCertificates } from './managed-certificates.js';
import { isRemoved } from './principals.js';
import type { SyncContext } from './sync/sync-context.js';

/** The first certificate normally arrives within a few seconds. */
const FIRST_CERTIFICATE_LATE_MS = 30_000;

/** A store node signs at once, so its files never have a new CA without the new certificate. Other processes make a request. */
type Issuer = { readonly sign: (name: CertifiedName) => CertifiedKey | null } | { readonly request: () => Promise<CertifiedKey> };

export class CertificateRenewal {
  /** Emits after the files have changed. */
  readonly changes$: Observable<void>;
  readonly #name: CertifiedName;
  readonly #files: ManagedCertificates | null;
  readonly #openedAtMs: number;
  #request: Promise<void> | null = null;
  #lastFailure: string | null = null;

  constructor(
    private readonly context: SyncContext,
    private readonly issuer: Issuer,
  ) {
    const { options, state, clock } = context;
    const { directory, clusterId, role, name, managesCertificates } = options;
    this.#openedAtMs = clock.monotonicMs();
    this.#name = { clusterId, role, name };
    this.#files = managesCertificates ? new ManagedCertificates(path.join(directory, 'tls'), this.#name, state, clock) : null;
    this.changes$ = this.#files?.changes$ ?? NEVER;
  }

  /** See `ClusterAgent.awaitsCertificate`. */
  get awaitsFirst(): boolean {
    return this.context.options.tls === 'required' && this.#files?.hasPlaceholder === true;
  }

  get needsUpdate(): boolean {
    return this.#files?.isDue === true || this.#lastFailure !== null;
  }

  /** Null unless an operator is needed. */
  get problem(): string | null {
    const isLate = this.awaitsFirst && this.context.clock.monotonicMs() - this.#openedAtMs > FIRST_CERTIFICATE_LATE_MS;
    return isLate ? `this process has not received its first certificate: ${this.#lastFailure ?? 'no CA is known'}` : null;
  }

  /** Writes the CAs and revocations of the cluster state, and a new certificate if one is due. Only logs a failure. */
  async update(): Promise<void> {
    const { issuer } = this;
    const { state, client, log } = this.context;
    const files = this.#files;
    if (files === null) return;
    try {
      if (!files.isDue || isRemoved(state, client.key)) files.write();
      else if ('sign' in issuer) files.write(issuer.sign(this.#name));
      else {
        files.write();
        this.#request ??= issuer
          .request()
          .then((renewed) => files.write(renewed))
          .finally(() => (this.#request = null));
        await this.#request;
      }
      this.#lastFailure = null;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastFailure) log.warn({ reason: message }, 'cannot update the certificates; will retry');
      this.#lastFailure = message;
    }
  }
}
