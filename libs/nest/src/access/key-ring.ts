/**
 * Holds the public keys that verify tokens. The keys are reloaded periodically and whenever a token names an unknown key, so key
 * rotation needs no restart. If a reload fails, the previous keys remain in use, so that an outage of the identity provider does
 * not lock out users with valid tokens.
 */
import { createLocalJWKSet } from 'jose';
import { noKeysIn, publicKeysIn } from '@app/environment';
import type { Cancel, Clock } from '@app/time';
import type { Logger } from 'pino';

export interface KeySource {
  /** The name and value of the setting that configures this source, for use in messages. */
  readonly name: string;
  /** Reload interval. */
  readonly everyMs: number;
  /** Reads the JSON Web Key Set as text. Rejects with `KeysUnreachable` if a retry may succeed. */
  read(): Promise<string>;
}

/** A temporary failure to read the keys. Any other error means that the setting is wrong. */
export class KeysUnreachable extends Error {
  override readonly name = 'KeysUnreachable';
}

export type KeySet = ReturnType<typeof createLocalJWKSet>;

/** Minimum interval between reloads, so that tokens with forged key ids cannot each trigger one. */
const PAUSE_MS = 5_000;

export class KeyRing {
  /** Null until the first load. Replaced by a new object whenever the keys change. */
  current: KeySet | null = null;
  /** Wall-clock time of the last successful load. */
  readAtMs = -Infinity;
  #text = '';
  /** Monotonic time at which the last load began, whether or not it succeeded. */
  #triedAtMs = -Infinity;
  #refreshing: Promise<boolean> | null = null;
  #cancel: Cancel = () => {};
  #isStopped = false;

  constructor(
    private readonly source: KeySource,
    private readonly clock: Clock,
    private readonly log: Pick<Logger, 'info' | 'warn'>,
  ) {}

  /** Loads the keys and schedules reloads. Rejects if the setting is wrong, but retries an unreachable URL later. */
  async start(): Promise<void> {
    try {
      await this.#read();
    } catch (error) {
      if (!(error instanceof KeysUnreachable)) throw error;
      this.#warn(error);
    }
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** Reloads the keys, unless the last attempt was too recent. Resolves with whether the keys were loaded, and never rejects. */
  async refresh(): Promise<boolean> {
    if (this.#refreshing === null && this.clock.monotonicMs() - this.#triedAtMs < PAUSE_MS) return false;
    this.#refreshing ??= this.#read()
      .then(() => true)
      .catch((error: unknown) => {
        this.#warn(error as Error);
        return false;
      })
      .finally(() => (this.#refreshing = null));
    return this.#refreshing;
  }

  #schedule(): void {
    if (this.#isStopped) return;
    const delayMs = this.current === null ? PAUSE_MS : this.source.everyMs;
    this.#cancel = this.clock.after(delayMs, () => void this.refresh().finally(() => this.#schedule()));
  }

  async #read(): Promise<void> {
    const atMs = this.clock.wallMs();
    this.#triedAtMs = this.clock.monotonicMs();
    this.#use(await this.source.read());
    this.readAtMs = atMs;
  }

  #use(text: string): void {
    if (text === this.#text) return;
    const keys = publicKeysIn(text, this.source.name);
    // At startup, an empty key set is a configuration error. On a reload, it means that the last key was revoked.
    if (keys.length === 0 && this.current === null) throw noKeysIn(this.source.name);
    this.current = createLocalJWKSet({ keys });
    this.#text = text;
    this.log.info({ keys: keys.map(({ kid }) => kid ?? null) }, 'token verification keys loaded');
  }

  #warn({ message }: Error): void {
    this.log.warn(
      { why: message },
      this.current === null
        ? 'could not load the token verification keys; will retry'
        : 'could not reload the token verification keys; keeping the previous keys',
    );
  }
}
