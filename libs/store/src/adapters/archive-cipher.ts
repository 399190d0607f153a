/**
 * Encrypts backup files with AES-256-GCM in 1 MiB segments, which allows random access to large files. The format is Tink's
 * streaming AEAD (AES256-GCM-HKDF, 1 MB): each file has its own key, and modified, reordered or missing segments are detected.
 * The file name is the associated data, so one file cannot be substituted for another.
 *
 *     header length (1 byte, 40) | salt (32) | nonce prefix (7) | segment 0 | segment 1 | ...
 *
 * The header counts towards the size of segment 0.
 * Source: https://developers.google.com/tink/streaming-aead/aes_gcm_hkdf_streaming
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { TriptychError } from '@app/contracts';

const SEGMENT_BYTES = 1024 * 1024;
const SALT_BYTES = 32;
const PREFIX_BYTES = 7;
const HEADER_BYTES = 1 + SALT_BYTES + PREFIX_BYTES;
const TAG_BYTES = 16;
const PLAIN_BYTES = SEGMENT_BYTES - TAG_BYTES;

/** Reads a byte range of a file. Returns fewer bytes at the end of the file. */
export type ReadPart = (offset: number, length: number) => Uint8Array;

export class ArchiveCipher {
  /** Takes a 32-byte `key`. The `id` identifies the key in messages and restore points without revealing it. */
  constructor(
    private readonly key: Uint8Array,
    readonly id: string,
  ) {}

  /** Encrypts a file. `name` is its path within the backup; decryption requires the same name. */
  *encrypt(name: string, pieces: Iterable<Uint8Array>): Generator<Uint8Array> {
    const file = this.begin(name);
    for (const piece of pieces) yield* file.add(piece);
    yield* file.end();
  }

  /** Like `encrypt`, but the caller supplies the data incrementally. */
  begin(name: string): EncryptedFile {
    const [salt, prefix] = [randomBytes(SALT_BYTES), randomBytes(PREFIX_BYTES)];
    return new EncryptedFile(this.fileKey(name, salt), salt, prefix);
  }

  /**
   * Opens an encrypted file whose size on disk is `sizeBytes`. Throws STORE_RECORD_CORRUPT if the file is too short or has a bad
   * header.
   */
  open(name: string, sizeBytes: number, read: ReadPart): DecryptedFile {
    const header = read(0, HEADER_BYTES);
    if (header.length < HEADER_BYTES || header[0] !== HEADER_BYTES || sizeBytes < HEADER_BYTES + TAG_BYTES)
      throw undecipherable(name);
    const key = this.fileKey(name, header.subarray(1, 1 + SALT_BYTES));
    return new DecryptedFile(name, sizeBytes, read, key, header.subarray(1 + SALT_BYTES));
  }

  /** Returns the encrypted size of a file with `sizeBytes` of plaintext. */
  storedBytes(sizeBytes: number): number {
    return HEADER_BYTES + sizeBytes + TAG_BYTES * Math.max(1, Math.ceil((sizeBytes + HEADER_BYTES) / PLAIN_BYTES));
  }

  /** The inverse of `storedBytes`. */
  plainBytes(storedBytes: number): number {
    return plainBytesIn(storedBytes);
  }

  encryptWhole(name: string, bytes: Uint8Array): Buffer {
    return Buffer.concat([...this.encrypt(name, [bytes])]);
  }

  /** @throws TriptychError STORE_RECORD_CORRUPT */
  decryptWhole(name: string, bytes: Uint8Array): Uint8Array {
    const file = this.open(name, bytes.length, (offset, length) => bytes.subarray(offset, offset + length));
    return file.read(0, file.sizeBytes);
  }

  private fileKey(name: string, salt: Uint8Array): Uint8Array {
    return new Uint8Array(hkdfSync('sha256', this.key, salt, name, 32));
  }
}

/** An incremental encryptor. The output of `add` and `end`, concatenated in call order, is the encrypted file. */
export class EncryptedFile {
  #index = 0;
  #rest: Uint8Array = new Uint8Array(0);
  #header: Uint8Array | null;

  constructor(
    private readonly key: Uint8Array,
    salt: Uint8Array,
    private readonly noncePrefix: Uint8Array,
  ) {
    this.#header = Buffer.concat([Buffer.of(HEADER_BYTES), salt, noncePrefix]);
  }

  *add(piece: Uint8Array): Generator<Uint8Array> {
    yield* this.#begun();
    this.#rest = Buffer.concat([this.#rest, piece]);
    for (let size = plainSizeOf(this.#index); this.#rest.length > size; size = plainSizeOf(this.#index)) {
      const full = this.#rest.subarray(0, size);
      this.#rest = this.#rest.subarray(size);
      yield this.#seal(full, false);
    }
  }

  *end(): Generator<Uint8Array> {
    yield* this.#begun();
    yield this.#seal(this.#rest, true);
  }

  *#begun(): Generator<Uint8Array> {
    if (this.#header !== null) yield this.#header;
    this.#header = null;
  }

  #seal(plain: Uint8Array, isLast: boolean): Uint8Array {
    const cipher = createCipheriv('aes-256-gcm', this.key, nonceOf(this.noncePrefix, this.#index++, isLast));
    return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  }
}

export class DecryptedFile {
  readonly sizeBytes: number;
  readonly #lastIndex: number;
  /** The last decrypted segment. It is cached because reads are sequential and smaller than a segment. */
  #latest: { readonly index: number; readonly plain: Uint8Array } | null = null;

  constructor(
    private readonly name: string,
    private readonly storedBytes: number,
    private readonly readStored: ReadPart,
    private readonly key: Uint8Array,
    private readonly noncePrefix: Uint8Array,
  ) {
    this.#lastIndex = Math.ceil(storedBytes / SEGMENT_BYTES) - 1;
    this.sizeBytes = plainBytesIn(storedBytes);
  }

  /** Decrypts up to `length` bytes. Throws STORE_RECORD_CORRUPT if they were modified or the key is wrong. */
  read(offset: number, length: number): Uint8Array {
    const end = Math.min(offset + length, this.sizeBytes);
    const parts: Uint8Array[] = [];
    for (let at = offset; at < end;) {
      const index = Math.floor((at + HEADER_BYTES) / PLAIN_BYTES);
      const start = Math.max(0, index * PLAIN_BYTES - HEADER_BYTES);
      const part = this.#segment(index).subarray(at - start, end - start);
      parts.push(part);
      at += part.length;
    }
    // Even an empty file has one segment, which proves that the file was not truncated.
    if (this.sizeBytes === 0) this.#segment(0);
    return Buffer.concat(parts);
  }

  #segment(index: number): Uint8Array {
    if (this.#latest?.index !== index) this.#latest = { index, plain: this.#decrypt(index) };
    return this.#latest.plain;
  }

  #decrypt(index: number): Uint8Array {
    const start = Math.max(HEADER_BYTES, index * SEGMENT_BYTES);
    const sealed = this.readStored(start, Math.min((index + 1) * SEGMENT_BYTES, this.storedBytes) - start);
    try {
      const decipher = createDecipheriv('aes-256-gcm', this.key, nonceOf(this.noncePrefix, index, index === this.#lastIndex), {
        authTagLength: TAG_BYTES,
      });
      decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
      return Buffer.concat([decipher.update(sealed.subarray(0, -TAG_BYTES)), decipher.final()]);
    } catch (error) {
      throw undecipherable(this.name, error);
    }
  }
}

const plainBytesIn = (storedBytes: number): number =>
  storedBytes - HEADER_BYTES - TAG_BYTES * Math.ceil(storedBytes / SEGMENT_BYTES);
const plainSizeOf = (index: number): number => (index === 0 ? PLAIN_BYTES - HEADER_BYTES : PLAIN_BYTES);

function nonceOf(prefix: Uint8Array, index: number, isLast: boolean): Uint8Array {
  const end = Buffer.alloc(5);
  end.writeUInt32BE(index);
  end[4] = isLast ? 1 : 0;
  return Buffer.concat([prefix, end]);
}

const undecipherable = (name: string, cause?: unknown): TriptychError =>
  new TriptychError(
    'STORE_RECORD_CORRUPT',
    `${name} cannot be decrypted: it is damaged or belongs to a different backup`,
    { file: name },
    { cause, reasonCode: 'undecryptable' },
  );
