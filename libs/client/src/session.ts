/**
 * Maintains the session token. Each response carries a new token, which the next request sends to whichever gateway it uses. This
 * gives the device read-your-writes and monotonic reads, and with storage these survive a restart. Storage failures lose only
 * that.
 *
 * A new token covers its own request and everything that the request's token covered. After concurrent writes, no single token
 * covers them all, and gateways cannot merge tokens. Reads that would rely on the token alone are then upgraded to `quorum`,
 * until one returns a token that covers the whole list. Serializing the writes instead would let one slow write block all others.
 */
import type { HttpRequest } from './core/index.js';
import type { ClientStorage } from './platform.js';

/** A token is at most 1 KiB of base64url. */
const TOKEN = /^[\w.~+/=-]{1,1024}$/;
/** Levels that may read fewer replicas than a quorum if the token allows it. */
const WEAK = /^(local_one|one|two|session)\b/;
const STRONG = /^(each_quorum|quorum|all|linearizable)\b/;
/** Maximum number of tracked writes with an unknown outcome. Interactive use never reaches it. */
const UNSURE_MAX = 50;

type Asked = Pick<HttpRequest, 'method' | 'path'>;

/** The session state sent with a request. */
export interface SentSession {
  /** Null in a new session. */
  readonly token: string | null;
  /** Number of writes that the token covers, in the order of their responses. -1 for an older token. */
  readonly writes: number;
}

export interface SessionAnswer {
  readonly token: string | undefined;
  /** The `Consistency-Achieved` header. */
  readonly achieved?: string | undefined;
  /** Whether a write has an unknown outcome. */
  readonly isUnsure?: boolean;
}

export interface Session {
  /** Null in a new session. */
  readonly token: string | null;
  /** Starts to track a list by its key. The token may lack earlier writes to it, or another window may have stored the token. */
  track(list: string): void;
  /** Returns the key of a list, or the name of a page that combines lists, such as `home`. Returns '' for the catalog. */
  listIn(path: string): string;
  forRequest(asked: Asked): SentSession;
  /** Whether the last write to the path has an unknown outcome, so that the next one needs the token from `forRequest`. */
  isUnsure(path: string): boolean;
  /** Returns the consistency level to request, which may be stronger than the level that the caller `wanted`. */
  levelsOf<Levels extends string | undefined>(asked: Asked, wanted: Levels): Levels | string;
  keep(asked: Asked, sent: SentSession, answer: SessionAnswer): void;
  /** Starts a new session after a gateway rejected the token `refused`, unless that token has already been replaced. */
  drop(refused: string | null): void;
}

export function openSession(storage: ClientStorage | null, key: string): Session {
  let token: string | null = null;
  let writes = 0;
  const lists: string[] = [];
  const listIn: Session['listIn'] = (path) => {
    const [, ofGroup = '', name = ''] = /^\/v1\/users\/([^/]+\/([\w-]+))/.exec(path) || [];
    return lists.includes(ofGroup) ? ofGroup : name;
  };
  /** For each list, the sequence number of its last write, or of the read that closed its gap. */
  const written = new Map<string, number>();
  /** Lists with writes that the token may not cover. */
  const gaps = new Set<string>();
  /**
   * For each path whose last write has an unknown outcome, a token that covers that write (null: the current token). The next
   * write to the path must send it in order to supersede that write.
   */
  const unsure = new Map<string, SentSession>();
  const attempt = (use: (storage: ClientStorage) => void): void => {
    try {
      if (storage) use(storage);
    } catch {
      // Without storage, the session ends when the page closes.
    }
  };
  attempt((from) => {
    const stored = from.getItem(key);
    if (typeof stored === 'string' && TOKEN.test(stored)) token = stored;
  });
  return {
    get token() {
      return token;
    },
    listIn,
    track(list) {
      lists.push(list);
      if (token) gaps.add(list);
    },
    forRequest({ method, path }) {
      const known = method === 'GET' ? undefined : unsure.get(path);
      return known && known.token ? { token: known.token, writes: -1 } : { token, writes };
    },
    isUnsure: (path) => unsure.has(path),
    levelsOf({ path }, wanted) {
      const list = listIn(path);
      const hasGap = lists.includes(list) ? gaps.has(list) : list && gaps.size > 0;
      return wanted && hasGap && WEAK.test(wanted) ? `quorum, ${wanted.split(', ').pop()}` : wanted;
    },
    keep({ method, path }, sent, { token: given, achieved, isUnsure }) {
      if (!given) return;
      const list = listIn(path);
      if (method === 'GET') {
        // Ignore the token of a read that was sent before a write finished, because it does not cover that write.
        if (sent.writes !== writes) return;
        // Count this read as a write, because requests that were sent earlier do not cover what it returned.
        if (achieved && STRONG.test(achieved) && gaps.delete(list)) written.set(list, ++writes);
      } else {
        written.forEach((at, each) => at > sent.writes && gaps.add(each));
        unsure.forEach((known, at) => {
          if (!known.token && known.writes > sent.writes) unsure.set(at, { token, writes: known.writes });
        });
        written.set(list, ++writes);
        unsure.delete(path);
        if (isUnsure) unsure.set(path, { token: null, writes });
        if (unsure.size > UNSURE_MAX) unsure.delete([...unsure.keys()][0]!);
      }
      token = given;
      attempt((to) => to.setItem(key, given));
    },
    drop(refused) {
      unsure.forEach((known, path) => known.token === refused && unsure.delete(path));
      if (refused !== token) return;
      token = null;
      attempt((from) => from.removeItem(key));
    },
  };
}
