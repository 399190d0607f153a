/**
 * Loads a process's certificates from a directory and reloads them after renewal, for use by new connections. The files are
 * checked when a connection opens, at most every few seconds, so no timer is needed.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Clock } from '@app/time';

export interface TlsCredentials {
  readonly options: SecureContextOptions;
  /** For outgoing connections. */
  readonly context: SecureContext;
  /** The names in the certificate. */
  readonly uris: readonly string[];
  readonly validFromMs: number;
  readonly validUntilMs: number;
}

const URI = 'URI:';

/** The URIs among the subject alternative names of a certificate. */
export function urisOf(certificate: X509Certificate | undefined): string[] {
  const names = certificate?.subjectAltName?.split(', ') ?? [];
  return names.filter((name) => name.startsWith(URI)).map((name) => name.slice(URI.length));
}

const LOOK_EVERY_MS = 10_000;
const FILES = ['ca.crt', 'tls.crt', 'tls.key'] as const;

export class TlsFiles {
  #texts: readonly string[];
  #current: TlsCredentials;
  #lookedAtMs: number;
  /** Why the last reload failed, or null. After a failure, the previous certificates remain in use. */
  failure: string | null = null;

  /** @throws Error if the files cannot be read or are invalid */
  constructor(
    private readonly directory: string,
    private readonly clock: Clock,
  ) {
    this.#lookedAtMs = clock.monotonicMs();
    this.#texts = this.#read();
    this.#current = this.#use(this.#texts);
  }

  get current(): TlsCredentials {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#lookedAtMs >= LOOK_EVERY_MS) {
      this.#lookedAtMs = nowMs;
      this.#look();
    }
    return this.#current;
  }

  #look(): void {
    try {
      const texts = this.#read();
      if (texts.some((text, i) => text !== this.#texts[i])) this.#current = this.#use(texts);
      this.#texts = texts;
      this.failure = null;
    } catch (error) {
      // The files may be in the middle of being replaced, with a new key next to the old certificate.
      this.failure = (error as Error).message;
    }
  }

  #read(): string[] {
    return this.#orSay(() => FILES.map((name) => readFileSync(path.join(this.directory, name), 'utf8')));
  }

  #use([ca, cert, key]: readonly string[]): TlsCredentials {
    const options: SecureContextOptions = { ca: ca!, cert: cert!, key: key!, minVersion: 'TLSv1.3' };
    return this.#orSay(() => {
      const context = createSecureContext(options);
      const own = new X509Certificate(cert!);
      return {
        options,
        context,
        uris: urisOf(own),
        validFromMs: own.validFromDate.getTime(),
        validUntilMs: own.validToDate.getTime(),
      };
    });
  }

  #orSay<T>(action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw new Error(`the certificates in ${this.directory} cannot be used: ${(error as Error).message}`, { cause: error });
    }
  }
}
