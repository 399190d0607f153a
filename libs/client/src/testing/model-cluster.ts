/** A model of one user's data behind the REST API, with batches, retry tokens and the event stream. */
import type { AddFavorite, Favorite } from '../api-types.js';
import type { Cancel, HttpAnswer, HttpRequest } from '../core/index.js';
import { hashOf } from '../offline/conflict-rule.js';
import type { StreamHandlers } from '../ports.js';

type Placed = Favorite & { readonly position: string };
type Entry = { readonly favorite: Favorite; readonly place: number };
type Result = readonly [status: number, body?: object];

/** A write that changed more than a date. */
export interface Effect {
  readonly by: string;
  readonly list: string;
  readonly filmId: string;
  readonly type: 'add' | 'remove' | 'move' | 'set';
}

const placed = ({ favorite, place }: Entry): Placed => ({ ...favorite, position: (5e7 + place).toFixed(9).replace('.', '') });

const problem = (status: number, code: string): Result => [
  status,
  { type: `urn:triptych:error:${code}`, code, detail: 'because' },
];

export class ModelCluster {
  readonly effects: Effect[] = [];
  readonly marks: Record<string, Map<string, object>> = { bookmarks: new Map(), ratings: new Map() };
  /** False makes the gateway ignore `erasure=latest`. */
  hasErasureQuery = true;
  /** False for the gateways of 0.4.0, whose pages have no version and no positions. */
  hasQueueFields = true;
  /** What a page reports. The model evicts nothing. */
  isLimited: boolean | undefined;
  /** The replica behind the streams does not receive the changes of these films. */
  readonly unreplicated = new Set<string>();
  capacity = Infinity;
  /** False for a proxy that removes the `ETag`. */
  hasTags = true;
  /** The number of responses and events that held the whole list. */
  downloadCount = 0;
  /** True lets a stream resume with what it has missed. */
  canResume = false;
  #entries: Entry[] = [];
  readonly #byFilm = new Map<string, Entry>();
  #erasedAt: string | null = null;
  #ticks = 0;
  /** Part of each event id, because each region seals its ids with its own secret. */
  region = 'eu';
  /** False for the gateways of a release whose events have only ids. */
  hasVersions = true;
  #version = 1;
  /** The number of effects at each event id. */
  readonly #effectCounts = new Map<string | undefined, number>();
  readonly #resumable = new Map<string, Result>();
  readonly #streams = new Set<() => void>();

  get films(): string[] {
    return this.#entries.map(({ favorite }) => favorite.filmId);
  }

  /** @param isUncertain whether a write takes effect but fails with a retry token */
  respond(request: HttpRequest, by = '', isUncertain = false): HttpAnswer {
    const body = JSON.parse(request.body ?? '{}');
    const given: string | undefined = body.retryToken ?? request.headers['retry-token'];
    const version = this.#version;
    const tag = this.#tagOf(request.path);
    const { 'if-match': required, 'if-none-match': excluded } = request.headers;
    const entry = this.#byFilm.get(request.path.split('/')[5]!);
    const tags = [undefined, tag, entry && tag?.replace(/"$/, `-at-${placed(entry).position}"`)];
    const isFalse = request.method !== 'GET' && (!tags.includes(required) || (excluded === '*' && !!tag));
    const result =
      given !== undefined
        ? this.#resumable.get(given)!
        : isFalse
          ? problem(412, 'PRECONDITION_FAILED')
          : this.#handle(request, body, by);
    if (this.#version !== version) for (const notify of this.#streams) notify();
    const headers: Record<string, string> = { 'served-by': 'zone=zone-a' };
    if (request.method === 'GET' && tag && this.hasTags) headers['etag'] = tag;
    let [status, value] = result;
    if (isUncertain && request.method !== 'GET' && status < 300) {
      const retryToken = given ?? `retry-${this.#resumable.size}`;
      this.#resumable.set(retryToken, result);
      if (request.method !== 'POST') headers['retry-token'] = retryToken;
      [status, value] = [503, { code: 'STORE_WRITE_UNCERTAIN', ...(request.method === 'POST' && { retryToken }) }];
    }
    return { kind: 'answer', status, headers, body: JSON.stringify(value) ?? '' };
  }

  /** Streams the whole list, and then the changes. The version changes with every write, like a row's causal context. */
  stream(text: StreamHandlers['text'], lastEventId?: string): Cancel {
    const event = (name: string, data: object, id = `${this.region}-${this.#version}`): string =>
      `id: ${id}\n${id !== '0' && this.hasVersions ? `version: v${this.#version}\n` : ''}event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
    let shownCount = this.canResume ? this.#effectCounts.get(lastEventId) : undefined;
    const notify = (): void => {
      const effects = this.effects
        .slice(shownCount)
        .filter(({ list, filmId }) => list === 'favorites' && !this.unreplicated.has(filmId));
      const events: [string, object][] =
        shownCount === undefined
          ? [['list', { items: this.#entries.map(placed) }]]
          : effects.map(({ filmId, type }) =>
              type === 'remove' || !this.#find(filmId)
                ? ['removed', { filmId }]
                : [type === 'move' ? 'moved' : 'added', placed(this.#byFilm.get(filmId)!)],
            );
      if (shownCount === undefined) this.downloadCount++;
      this.#effectCounts.set(`${this.region}-${this.#version}`, (shownCount = this.effects.length));
      text(
        events.map(([name, data], at) => event(name, data, at < events.length - 1 ? '0' : undefined)).join('') ||
          'retry: 1000\n\n',
      );
    };
    notify();
    this.#streams.add(notify);
    return () => void this.#streams.delete(notify);
  }

  #handle({ method, path }: HttpRequest, body: any, by: string): Result {
    const url = new URL(path, 'http://gateway');
    const [, , , , list = '', filmId] = url.pathname.split('/');
    const ids = url.searchParams.get('ids')?.split(',');
    const marks = this.marks[list];
    const erasure = this.hasErasureQuery &&
      url.searchParams.has('erasure') && { erasedAt: this.#erasedAt, isLimited: this.isLimited };
    const pageOf = (all: readonly any[]): Result => {
      const items = ids ? ids.flatMap((id) => all.filter((item) => item.filmId === id)) : all;
      const hasFields = erasure && this.hasQueueFields && !marks;
      const fields = ids
        ? hasFields && { positions: items.map((item) => placed(this.#byFilm.get(item.filmId)!).position) }
        : hasFields && this.hasVersions && { version: `v${this.#version}` };
      return [200, { items, nextCursor: null, total: items.length, ...erasure, ...fields }];
    };
    if (list === 'erase') {
      for (const film of this.films) this.#remove(film, by);
      for (const [name, each] of Object.entries(this.marks)) for (const film of each.keys()) this.#mark(name, film, null, by);
      this.#erasedAt = this.#now();
    }
    if (list === 'erase' || list === 'export') return [200, { userId: 'ann', erasedAt: this.#erasedAt }];
    if (marks) {
      if (filmId === undefined) return pageOf([...marks.values()]);
      if (method !== 'GET') this.#mark(list, filmId, method === 'PUT' ? body : null, by);
      return method === 'DELETE' ? [204] : marks.has(filmId) ? [200, marks.get(filmId)] : problem(404, 'ITEM_NOT_FOUND');
    }
    if (method === 'GET' && filmId) return this.#find(filmId) ? [200, this.#find(filmId)] : problem(404, 'ITEM_NOT_FOUND');
    if (method === 'GET' && ids) return pageOf(ids.flatMap((id) => this.#find(id) ?? []));
    if (method === 'GET') {
      const isHead = url.searchParams.has('erasure');
      if (!isHead) this.downloadCount++;
      return pageOf(this.#entries.slice(0, isHead ? 1 : undefined).map(({ favorite }) => favorite));
    }
    if (method === 'POST') return this.#batch(body, by);
    if (method === 'DELETE') return (this.#remove(filmId!, by), [204]);
    return method === 'PATCH' && !this.#find(filmId!) ? problem(404, 'ITEM_NOT_FOUND') : this.#put(filmId!, body, by);
  }

  #batch({ add = [], remove = [], clear, device }: any, by: string): Result {
    if (clear) return [200, { removed: this.films.map((film) => this.#remove(film, by)).length }];
    const removed = (remove as string[]).map((filmId) => {
      const favorite = this.#remove(filmId, by);
      return { filmId, result: favorite ? 'removed' : 'absent', favorite };
    });
    const added = (add as string[]).map((filmId) => {
      const result = this.#find(filmId) ? 'present' : 'added';
      const [status, value] = this.#put(filmId, { device }, by);
      return status === 200 ? { filmId, result, favorite: value } : { filmId, result: 'rejected', error: value };
    });
    return [200, { results: [...added, ...removed] }];
  }

  #put(filmId: string, { position, device = null }: AddFavorite, by: string): Result {
    const present = this.#find(filmId);
    if (present && !position) return [200, present];
    if (!present && this.#entries.length >= this.capacity) return problem(409, 'LIST_FULL');
    const others = present ? this.#entries.toSpliced(this.#entries.indexOf(this.#byFilm.get(filmId)!), 1) : this.#entries;
    let at = position === 'first' ? 0 : others.length;
    if (position && typeof position === 'object') {
      at = others.findIndex(({ favorite }) => favorite.filmId === Object.values(position)[0]);
      if (at < 0) return problem(409, 'NEIGHBOUR_NOT_FOUND');
      if ('after' in position) at++;
    }
    const low = others[at - 1]?.place ?? (others[0]?.place ?? 0) - 2_000;
    const high = others[at]?.place ?? low + 2_000;
    const favorite = present ?? { filmId, addedAt: this.#now(), addedFrom: { zone: 'zone-a', device } };
    // Like a real position, the place differs after every move.
    this.#entries = others.toSpliced(at, 0, { favorite, place: low + (high - low) * (0.5 + (this.#version++ % 1e3) / 1e5) });
    this.#byFilm.set(filmId, this.#entries[at]!);
    this.effects.push({ by, list: 'favorites', filmId, type: present ? 'move' : 'add' });
    return [200, favorite];
  }

  #remove(filmId: string, by: string): Favorite | undefined {
    const present = this.#find(filmId);
    if (!present) return undefined;
    this.#entries = this.#entries.toSpliced(this.#entries.indexOf(this.#byFilm.get(filmId)!), 1);
    this.#byFilm.delete(filmId);
    this.#version++;
    this.effects.push({ by, list: 'favorites', filmId, type: 'remove' });
    return present;
  }

  #mark(list: string, filmId: string, value: object | null, by: string): void {
    const marks = this.marks[list]!;
    const content = (): string => JSON.stringify({ ...marks.get(filmId), at: null });
    const before = content();
    if (value) marks.set(filmId, { filmId, ...value, at: this.#now() });
    else marks.delete(filmId);
    if (content() !== before) this.effects.push({ by, list, filmId, type: value ? 'set' : 'remove' });
  }

  /** Returns undefined unless the path is that of an existing item. */
  #tagOf(path: string): string | undefined {
    const [, , , , list = '', filmId = ''] = path.split('/');
    const entry = this.marks[list] ? this.marks[list].get(filmId) : this.#find(filmId);
    return entry && `W/"${String(hashOf(JSON.stringify(entry))).padStart(22, '0')}"`;
  }

  #find(film: string): Favorite | undefined {
    return this.#byFilm.get(film)?.favorite;
  }

  #now(): string {
    return new Date(++this.#ticks).toISOString();
  }
}
