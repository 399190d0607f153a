/**
 * The public keys that check tokens, kept current: read again from time to time, and at once when a token names an unknown key. So keys are
 * replaced without a restart. If they cannot be read, the last ones stay in use: an identity provider that is down must not lock out
 * everybody whose token is still good.
 */
import { createLocalJWKSet, type JWK } from 'jose';
import type { Cancel, Clock } from '@app/time';
import type { Logger } from 'pino';

export interface KeySource {
  /** For messages: the setting and its value. */
  readonly name: string;
  /** How often to read the keys again, ms. */
  readonly everyMs: number;
  /** The text of a JSON Web Key Set. Rejects with `KeysUnreachable` if trying again may help. */
  read(): Promise<string>;
}

/** The keys could not be read now. Other failures mean that the setting is wrong. */
export class KeysUnreachable extends Error {
  override readonly name = 'KeysUnreachable';
}

export type KeySet = ReturnType<typeof createLocalJWKSet>;

/** Shortest time between two readings, ms: tokens with made-up key ids must not cause a reading each. */
const PAUSE_MS = 5_000;

export class KeyRing {
  /** Null until they were read for the first time. Another object after each change. */
  current: KeySet | null = null;
  /** When they were read last, ms of wall time. */
  readAtMs = -Infinity;
  #text = '';
  /** When the latest reading began, successful or not, monotonic, ms. */
  #triedAtMs = -Infinity;
  #refreshing: Promise<boolean> | null = null;
  #cancel: Cancel = () => {};
  #isStopped = false;

  constructor(
    private readonly source: KeySource,
    private readonly clock: Clock,
    private readonly log: Pick<Logger, 'info' | 'warn'>,
  ) {}

  /** Reads the keys and keeps them current. Rejects if the setting is wrong. An unreachable address is tried again later. */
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

  /** Reads the keys again, unless that was tried just now. Never rejects. Resolves with whether they have been read since this call. */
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
    // At the start an empty set is a mistake. Later it is how the last key is withdrawn.
    if (keys.length === 0 && this.current === null) throw noKeysIn(this.source.name);
    this.current = createLocalJWKSet({ keys });
    this.#text = text;
    this.log.info({ keys: keys.map(({ kid }) => kid ?? null) }, 'the keys for tokens were read');
  }

  #warn({ message }: Error): void {
    this.log.warn(
      { why: message },
      this.current === null
        ? 'there are no keys for tokens yet'
        : 'the keys for tokens could not be read again; the last ones stay in use',
    );
  }
}

/** Members of a JWK that only private and shared keys have. */
const SECRET_MEMBERS = ['d', 'k', 'p', 'q'] as const;

const noKeysIn = (name: string): Error =>
  new Error(`${name} has no keys: expected a JSON Web Key Set, {"keys": [{"kty": ...}, ...]}`);

/** May be empty.   @throws Error of one line that names the source */
function publicKeysIn(text: string, name: string): JWK[] {
  const keys = keysIn(text);
  if (keys === null) throw noKeysIn(name);
  const secret = keys.find((key) => SECRET_MEMBERS.some((member) => member in key));
  if (secret === undefined) return keys;
  throw new Error(
    `${name} contains a private or shared key (${secret.kid ?? secret.kty}): gateways need only public keys, and nobody else should see the others`,
  );
}

function keysIn(text: string): JWK[] | null {
  try {
    const { keys } = JSON.parse(text) as { keys?: unknown };
    const isSet = Array.isArray(keys) && keys.every((key) => typeof (key as JWK | null)?.kty === 'string');
    return isSet ? (keys as JWK[]) : null;
  } catch {
    return null;
  }
}
