/**
 * Loads a process's certificates from a directory and reloads them when they change. The files are checked whenever the
 * credentials are used, at most every few seconds.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Clock } from '@app/time';

export interface TlsCredentials {
  readonly options: SecureContextOptions;
  /** For outgoing connections. */
  readonly context: SecureContext;
  readonly certificate: X509Certificate;
  /** The trusted CAs. */
  readonly authorities: readonly X509Certificate[];
  /** The certificate URIs of the peers to reject. */
  readonly revoked: ReadonlySet<string>;
}

const URI = 'URI:';

/** The URIs among the subject alternative names of a certificate. */
export function urisOf(certificate: X509Certificate | undefined): string[] {
  const names = certificate?.subjectAltName?.split(', ') ?? [];
  return names.filter((name) => name.startsWith(URI)).map((name) => name.slice(URI.length));
}

/** Returns the name of a CA on one line, given the `subject` of its certificate or the `issuer` of one that it signed. */
export const authorityName = (name: string = ''): string => name.replaceAll('\n', ', ');

export const LOOK_EVERY_MS = 10_000;
const FILES = ['ca.crt', 'tls.crt', 'tls.key'] as const;
const REVOKED_FILE = 'revoked.txt';
const PEM_CERTIFICATE = /-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END \1CERTIFICATE-----/g;

export class TlsFiles {
  #texts: readonly string[];
  #current: TlsCredentials;
  #lookedAtMs: number;
  /** Why the last reload failed, or null. After a failure, the previous certificates remain in use. */
  failure: string | null = null;

  /**
   * @param changed called after new credentials have been loaded
   * @throws Error if the files cannot be read or are invalid
   */
  constructor(
    private readonly directory: string,
    private readonly clock: Clock,
    private readonly changed: () => void,
  ) {
    this.#lookedAtMs = clock.monotonicMs();
    this.#texts = this.#read();
    this.#current = this.#use(this.#texts);
  }

  get current(): TlsCredentials {
    if (this.clock.monotonicMs() - this.#lookedAtMs >= LOOK_EVERY_MS) this.reload();
    return this.#current;
  }

  reload(): void {
    this.#lookedAtMs = this.clock.monotonicMs();
    const before = this.#current;
    try {
      const texts = this.#read();
      if (texts.some((text, i) => text !== this.#texts[i])) this.#current = this.#use(texts);
      this.#texts = texts;
      this.failure = null;
    } catch (error) {
      // The files may be in the middle of being replaced, with a new key next to the old certificate.
      this.failure = (error as Error).message;
    }
    if (this.#current !== before) this.changed();
  }

  #read(): string[] {
    const read = (name: string): string => readFileSync(path.join(this.directory, name), 'utf8');
    const hasRevoked = existsSync(path.join(this.directory, REVOKED_FILE));
    return this.#orSay(() => [...FILES.map(read), hasRevoked ? read(REVOKED_FILE) : '']);
  }

  #use([ca, cert, key, revoked]: readonly string[]): TlsCredentials {
    const options: SecureContextOptions = { ca: ca!, cert: cert!, key: key!, minVersion: 'TLSv1.3' };
    return this.#orSay(() => ({
      options,
      context: createSecureContext(options),
      certificate: new X509Certificate(cert!),
      authorities: (ca!.match(PEM_CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem)),
      revoked: new Set(revoked!.split('\n').map((line) => line.trim())),
    }));
  }

  #orSay<T>(action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw new Error(`the certificates in ${this.directory} cannot be used: ${(error as Error).message}`, { cause: error });
    }
  }
}
