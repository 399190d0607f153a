/** The TV's controller: turns key presses into model changes and requests, applies the responses, and schedules rendering. */
import type { Activity, ClientError } from '@app/client';
import { type Conflict, createOfflineClient, type OfflineClient } from '@app/client/offline';
import { page } from './browser.js';
import type { Press } from './keys.js';
import { edgeRuler, Screen } from './screen.js';
import type { Setup } from './setup.js';
import {
  type Button,
  buttonsOf,
  filmOf,
  filmsOf,
  isInList,
  moved,
  rowsOf,
  settled,
  START,
  type TvModel,
  wentBack,
  withChoice,
  withFound,
} from './tv-model.js';
import { tvView } from './tv-view.js';
import { filmsIn, MY_LIST, NO_HOME, withHome, withNewCatalog } from './rows.js';
import { load, save, storage } from './memory.js';
import { answerOf, isRunning, type LastAnswer, lightsOf, stateOf, urlsByRegion } from './zone-lights.js';
import { userToken } from './user-token.js';
import { switchZone, watchZones, type ZoneStates } from './zone-switches.js';
import { filmFromId, type TvFilm } from './tv-film.js';

/** The home page has a 300 ms deadline, so the visible part is requested first to make sure that it is complete. */
const HOMES = [
  { rows: 3, columns: 12 },
  { rows: 12, columns: 25 },
] as const;
const HOME_AGAIN_MS = [300, 700, 1_500, 3_000, 6_000] as const;
const CATALOG_POLL_MS = 2_000;
/** A change to the catalog can reach the home page a little later than its version, so the screen is reloaded twice. */
const CATALOG_RELOADS = 2;
const LOOK_UP_AGAIN_MS = 2_000;
/** Delay between the last keystroke and the search. */
const SEARCH_AFTER_MS = 150;
const NOTICE_MS = 4_000;
const TICK_MS = 1_000;
/** Playback is simulated at 60 times the normal speed. */
const SECONDS_PER_TICK = 60;
const SKIP_SECONDS = 600;
const TICKS_PER_BOOKMARK = 10;

export class Tv {
  private model: TvModel;
  private readonly client: OfflineClient;
  private readonly screen: Screen;
  private lastAnswer: LastAnswer | null = null;
  /** The gateway that is streaming the list. */
  private source: Pick<Activity, 'gateway' | 'zone'> | null = null;
  private zones: ZoneStates = { canSwitch: false, of: {}, links: [] };
  private readonly lastAttempts: Record<string, Activity> = {};
  private readonly lights: ReturnType<typeof lightsOf>;
  private isDrawDue = false;
  private reloadsDue = 0;
  /** Number of times that the catalog has been reloaded. Responses to earlier requests are ignored. */
  private reloads = 0;
  private ticks = 0;
  private searchStarts: ReturnType<typeof setTimeout> | undefined;
  private noticeEnds: ReturnType<typeof setTimeout> | undefined;
  /** Ids of the films already requested from this version of the catalog, so that each is requested only once. */
  private readonly asked = new Set<string>();

  constructor(private readonly setup: Setup) {
    const { user, device, region, hasAuth } = setup;
    const gateways = urlsByRegion(setup.gateways);
    this.lights = lightsOf(setup);
    this.client = createOfflineClient({
      ...{ gateways, region, user, device, storage },
      ...(hasAuth && { token: () => userToken(setup.token, user) }),
      onConflict: (conflict) => this.conflicted(conflict),
      onError: (error) => this.failed(error),
    });
    this.model = settled({ ...START, ...load(user), zoneCount: 0 });
    this.screen = new Screen(
      () => this.draw(),
      (row, column) => this.show({ ...this.model, scrolled: { ...this.model.scrolled, [row]: column } }),
    );
  }

  start(): void {
    this.draw();
    this.client.onStatus((_, reported) => {
      const activity = reported && this.located(reported);
      const answer = activity && answerOf(activity, (film) => filmOf(this.model, film).title);
      if (answer) this.lastAnswer = answer;
      if (activity) this.lastAttempts[activity.gateway] = activity;
      if (activity && activity.type === 'following') this.source = activity;
      this.draw();
    });
    this.client.favorites.follow(({ items }) => this.show({ ...this.model, list: items.map(({ filmId }) => filmId) }), {
      onError: (error) => this.failed(error),
    });
    this.client.queue.onStatus(({ changes, isDelayed }) => {
      const unsaved = changes.filter(({ list }) => isDelayed && list === 'favorites').map(({ filmId }) => filmId);
      if (unsaved.join() !== this.model.unsaved.join()) this.show({ ...this.model, unsaved });
    });
    this.followCatalog();
    this.refresh();
    this.readHome();
    setInterval(() => this.tick(), TICK_MS);
    const { token } = this.setup;
    if (token !== null) {
      watchZones(token, (zones) => {
        this.zones = zones;
        this.show({ ...this.model, zoneCount: zones.canSwitch ? this.lights.length : 0 });
      });
    }
  }

  press(press: Press): void {
    const model = this.model;
    if (press.type === 'zone') return this.switchZone(press.index);
    if (model.playing !== null) return this.pressInPlayer(press);
    if (press.type === 'go') this.show(moved(model, press.to));
    else if (press.type === 'back') this.show(wentBack(model));
    else if (press.type === 'play') this.play();
    else if (model.area === 'films')
      this.show(model.film === null ? model : { ...model, area: 'buttons', button: 'list', isByHand: true });
    else if (model.area === 'search') this.show(moved(model, 'down'));
    else if (model.area === 'zones') this.switchZone(model.zone);
    else this.pushButton(model.button);
  }

  choose(row: string, film: string): void {
    this.show(withChoice(this.model, row, film));
  }

  pushButton(name: string): void {
    const { film } = this.model;
    if (name === 'stop') return this.stop();
    if (film === null) return;
    const button = name as Button;
    this.show({ ...this.model, area: 'buttons', button, isByHand: true });
    if (button === 'play') return this.play();
    const { favorites } = this.client;
    if (button === 'list') {
      const isIn = isInList(this.model, film);
      this.say(`${filmOf(this.model, film).title} is ${isIn ? 'no longer ' : ''}in my list.`);
      return this.change(isIn ? favorites.remove(film) : favorites.add(film, { position: 'first' }));
    }
    const films = filmsOf(this.model.list);
    const neighbour = films[films.indexOf(film) + (button === 'earlier' ? -1 : 1)];
    if (neighbour !== undefined)
      this.change(favorites.move(film, button === 'earlier' ? { before: neighbour } : { after: neighbour }));
  }

  beginSearch(): void {
    if (this.model.playing !== null || this.model.area === 'search') return;
    this.show({ ...this.model, area: 'search' });
    this.drawNow();
  }

  searchFor(text: string): void {
    const search = text.replace(/^\s+/, '');
    // Keep the previous results until new ones arrive.
    this.show({ ...this.model, area: 'search', search, found: search === '' ? null : this.model.found });
    clearTimeout(this.searchStarts);
    if (search === '') return;
    this.searchStarts = setTimeout(() => this.search(), SEARCH_AFTER_MS);
  }

  /** @param isRefresh whether to keep the selection */
  private search(isRefresh = false): void {
    const { search } = this.model;
    if (search === '') return;
    this.client.films.search(search.trim(), { limit: 30 }).then(
      (films) => {
        const [model, found] = [this.knowing(films), films.map(({ id }) => id)];
        this.show(isRefresh && search === model.search ? { ...model, found } : withFound(model, search, found));
      },
      () => isRefresh || this.say('The search failed.'),
    );
  }

  focused(data: Readonly<Record<string, string | undefined>>): void {
    const { film, row, button, zone, search } = data;
    if (this.model.playing !== null) return;
    if (film !== undefined && row !== undefined) {
      if (this.model.area !== 'films' || film !== this.model.film || row !== this.model.row) this.choose(row, film);
    } else if (search !== undefined) {
      if (this.model.area !== 'search') this.show({ ...this.model, area: 'search' });
    } else if (button !== undefined && (this.model.area !== 'buttons' || button !== this.model.button)) {
      this.show({ ...this.model, area: 'buttons', button: button as Button });
    } else if (zone !== undefined && (this.model.area !== 'zones' || Number(zone) !== this.model.zone)) {
      this.show({ ...this.model, area: 'zones', zone: Number(zone) });
    }
  }

  resized(): void {
    this.screen.resized();
    this.draw();
  }

  /** Reloads the bookmarks, which other devices may have changed and which have no event stream. */
  refresh(): void {
    this.client.continueWatching({ limit: 20 }).then(
      ({ items }) => {
        if (this.model.playing !== null) return;
        const films = items.map(({ film }) => film).filter((film): film is NonNullable<typeof film> => film !== null);
        this.show({
          ...this.knowing(films),
          begun: new Map(items.map(({ filmId, secondsWatched }): [string, number] => [filmId, secondsWatched])),
        });
      },
      () => {},
    );
  }

  /** Polls the catalog's version, which a gateway serves from memory, and reloads the screen when it changes. */
  private followCatalog(): void {
    const again = (): void => void setTimeout(() => this.followCatalog(), CATALOG_POLL_MS);
    if (page.document.hidden) return again();
    this.client.request<{ readonly version?: string }>('GET', '/v1/genres').then(({ version = '' }) => {
      const known = this.model.catalogVersion;
      if (known !== null && known !== version) this.reloadsDue = CATALOG_RELOADS;
      this.model = { ...this.model, catalogVersion: version };
      again();
      if (this.reloadsDue === 0) return;
      this.reloadsDue--;
      this.reloads++;
      this.asked.clear();
      this.readHome(1);
      this.search(true);
      this.refresh();
    }, again);
  }

  /**
   * @param size index into HOMES
   * @param tries number of failed or incomplete responses so far
   */
  private readHome(size: 0 | 1 = 0, tries = 0): void {
    const { reloads } = this;
    const again = (): void =>
      void setTimeout(
        () => reloads === this.reloads && this.readHome(size, tries + 1),
        HOME_AGAIN_MS[Math.min(tries, HOME_AGAIN_MS.length - 1)],
      );
    this.client.home(HOMES[size]).then((answer) => {
      if (reloads !== this.reloads) return;
      const home = (reloads > 0 ? withNewCatalog : withHome)(this.model.home, answer);
      this.show({ ...this.knowing(filmsIn(answer)), home });
      if (size === 0) this.readHome(1);
      else if (home.isPartial) again();
      // Cache only the new page, without the old rows that were kept to stop the screen from shifting.
      else save(this.setup.user, { ...this.model, home: withHome(NO_HOME, answer) });
    }, again);
  }

  private knowing(films: readonly TvFilm[]): TvModel {
    const known = new Map(this.model.films);
    for (const film of films) {
      this.asked.add(film.id);
      // Keep unchanged objects, because posters are cached by object identity.
      if (JSON.stringify(known.get(film.id)) !== JSON.stringify(film)) known.set(film.id, film);
    }
    return { ...this.model, films: known };
  }

  /** The client shows the change in the followed list, and sends it when it can. */
  private change(queued: Promise<unknown>): void {
    queued.catch((error: ClientError) => this.failed(error));
  }

  /** Keeps the other device's change, and notifies the user. */
  private conflicted(conflict: Conflict): void {
    const { change, reason, isApplied, code } = conflict;
    const { title } = filmOf(this.model, change.filmId);
    if (isApplied) return reason === 'changed' ? this.say(`${title} was also changed on another device.`) : undefined;
    const why = conflict.isErased
      ? 'your data was erased'
      : reason === 'rejected'
        ? `it was rejected (${code})`
        : 'another device has made changes since';
    this.say(`Your change to ${title} was not saved: ${why}.`);
    this.change(this.client.queue.resolve(conflict, 'theirs'));
  }

  private failed({ advice, message }: ClientError): void {
    this.say(advice === 'sign-in' ? 'Open this page with the URL that the cluster printed at startup.' : message);
  }

  /** Names a gateway of another region by its region, because every region has the same zone names. */
  private located(activity: Activity): Activity {
    const light = this.lights.find(({ urls }) => urls.some((url) => url === activity.gateway));
    return light && light.isRegion ? { ...activity, zone: light.zone } : activity;
  }

  private switchZone(index: number): void {
    const { token } = this.setup;
    const light = this.lights[index];
    if (token === null || !this.zones.canSwitch || light === undefined) return;
    const { zone } = light;
    const isOn = isRunning(this.zones.of[zone]);
    this.say(isOn ? `Taking ${zone} down …` : `Bringing ${zone} back …`);
    switchZone(token, zone, isOn).then(
      (said) => this.say(said),
      (error: Error) => this.say(error.message),
    );
  }

  private play(): void {
    const { film, begun } = this.model;
    if (film !== null)
      this.show({
        ...this.model,
        area: 'player',
        isByHand: true,
        playing: { film, seconds: begun.get(film) || 0, isPaused: false },
      });
  }

  private pressInPlayer(press: Press): void {
    const playing = this.model.playing!;
    if (press.type === 'back') return this.stop();
    if (press.type === 'enter' || press.type === 'play')
      this.show({ ...this.model, playing: { ...playing, isPaused: !playing.isPaused } });
    else if (press.type === 'go') this.watch(press.to === 'left' ? -SKIP_SECONDS : press.to === 'right' ? SKIP_SECONDS : 0);
  }

  private tick(): void {
    const { playing } = this.model;
    if (playing === null || playing.isPaused) return;
    this.watch(SECONDS_PER_TICK);
    if (++this.ticks % TICKS_PER_BOOKMARK === 0) this.bookmark();
  }

  private watch(more: number): void {
    const playing = this.model.playing!;
    const end = (filmOf(this.model, playing.film).runtimeMinutes || 110) * 60;
    this.show({ ...this.model, playing: { ...playing, seconds: Math.max(0, Math.min(end, playing.seconds + more)) } });
  }

  private stop(): void {
    const { playing, begun } = this.model;
    if (playing === null) return;
    if (playing.seconds > 0) this.bookmark();
    const others = Array.from(begun).filter(([film]) => film !== playing.film);
    const latest: [string, number][] = playing.seconds > 0 ? [[playing.film, playing.seconds]] : [];
    this.show({ ...this.model, begun: new Map([...latest, ...others]), playing: null, area: 'buttons', button: 'play' });
  }

  private bookmark(): void {
    const { film, seconds } = this.model.playing!;
    this.client.bookmarks.set(film, seconds).catch(() => this.say('Could not save your playback position.'));
  }

  private say(notice: string): void {
    clearTimeout(this.noticeEnds);
    this.show({ ...this.model, notice });
    if (notice !== '') this.noticeEnds = setTimeout(() => this.show({ ...this.model, notice: '' }), NOTICE_MS);
  }

  private show(model: TvModel): void {
    const next = settled(model);
    // Reset the focused button if the film no longer has it.
    this.model = buttonsOf(next).indexOf(next.button) < 0 ? { ...next, button: 'list' } : next;
    this.draw();
  }

  private draw(): void {
    if (this.isDrawDue) return;
    this.isDrawDue = true;
    void Promise.resolve().then(() => {
      this.isDrawDue = false;
      this.drawNow();
    });
  }

  private drawNow(): void {
    const { status } = this.client;
    const { rows, columns } = this.screen.seen;
    const isOffline = status.state === 'offline' && status.following !== 'live';
    const source = status.following === 'live' ? this.source : null;
    const lights = this.lights.map((light) => {
      const isSource = source !== null && light.urls.indexOf(source.gateway) >= 0;
      const own = stateOf(light.urls, status, this.lastAttempts);
      const observed = isOffline && own !== 'failing' ? 'silent' : own === 'unknown' && isSource ? 'well' : own;
      return { ...light, state: this.zones.of[light.zone] || observed };
    });
    const drawn = tvView(this.model, {
      lights,
      lastAnswer: this.lastAnswer,
      listFrom: source && source.zone,
      isOffline,
      canSwitch: this.zones.canSwitch,
      links: this.zones.links,
      seenRows: rows,
      seenColumns: columns,
    });
    this.screen.draw([drawn, edgeRuler()] as never, this.model);
    this.lookUp();
    const fit = this.screen.columns;
    if (fit !== null && fit !== this.model.columns) this.show({ ...this.model, columns: fit });
  }

  /** Fetches the details of the list's films in and near the viewport, because a list contains only ids. */
  private lookUp(): void {
    const { scrolled, columns } = this.model;
    const list = rowsOf(this.model).find(({ id }) => id === MY_LIST)!;
    const from = Math.max(0, (scrolled[list.id] || 0) - columns);
    const wanted = list.films.slice(from, from + 3 * columns).filter((film) => !this.asked.has(film));
    if (wanted.length === 0) return;
    wanted.forEach((film) => this.asked.add(film));
    this.client.films.getMany(wanted).then(
      (found) => {
        const missing = wanted.filter((film) => !found.some(({ id }) => id === film));
        // A film that is not in the catalog keeps the title derived from its id.
        this.show(this.knowing([...found, ...missing.map((film) => ({ ...filmFromId(film), isGuess: false }))]));
      },
      () => setTimeout(() => wanted.forEach((film) => this.asked.delete(film)), LOOK_UP_AGAIN_MS),
    );
  }
}
