/**
 * A device that keeps placing new films in a list of its own. It adds a film, places it again through any gateway, reads the list,
 * and removes the film. Other devices reuse a few films, so a replica that has never heard of a film is rare in their lists.
 */
import type { Observable } from 'rxjs';
import type { CallContext, Operation as StoreOperation, Placement, TriptychError } from '@app/contracts';
import type { Operation } from '@app/history';
import { favorites } from '@app/store/testing';
import type { BatchWorld } from './batches.js';
import { shownOf } from './device.js';
import { between } from './fault.js';
import { REQUEST_TIMEOUT_MS } from './final-checks.js';
import type { Gateway } from './gateway.js';

const PAUSES_MS = [
  [0, 8],
  [8, 600],
] as const;

export class PlacingDevice {
  #filmCount = 0;
  #lastValue = 0;

  constructor(
    private readonly world: BatchWorld,
    private readonly user: string,
  ) {}

  /** In a table with sloppy quorums, QUORUM guarantees no more than ONE. */
  get #level(): 'ONE' | 'QUORUM' {
    return this.world.profile.isSloppy ? 'ONE' : 'QUORUM';
  }

  placeNextFilm(): void {
    const { random } = this.world;
    const film = `q${++this.#filmCount}`;
    const end = (): Placement => random.pick<Placement>(['first', 'last']);
    const finish = (): void => this.#read(() => this.#remove(film));
    const again: StoreOperation = random.fraction() < 0.75 ? this.#add(end()) : { kind: 'move', placement: end() };
    this.#write(film, this.#add(random.fraction() < 0.5 ? end() : undefined), () =>
      this.#write(film, again, () => (random.fraction() < 0.3 ? this.#write(film, this.#add(), finish) : finish())),
    );
  }

  #add(placement?: Placement): StoreOperation {
    return { kind: 'add', value: Buffer.from(`${this.user}/${++this.#lastValue}`), ...(placement && { placement }) };
  }

  /** Repeats the removal until it is acknowledged, so that the list fits in one page. */
  #remove(film: string): void {
    this.#write(film, { kind: 'remove' }, (isAcknowledged) => (isAcknowledged ? this.placeNextFilm() : this.#remove(film)));
  }

  #write(film: string, operation: StoreOperation, then: (isAcknowledged: boolean) => void): void {
    const { user } = this;
    const { history, profile } = this.world;
    const level = this.#level;
    const added = operation.kind === 'add' && {
      hasPlacement: operation.placement !== undefined,
      ...(profile.isSet && { value: Buffer.from(operation.value).toString() }),
    };
    const recorded = history.beginWrite({ kind: operation.kind, session: user, user, film, level, ...added });
    this.#request(
      recorded,
      ({ store }, context) => store.write({ ...favorites(user), item: film, operation, level }, context),
      ({ item }) => (recorded.position = item?.position),
      then,
    );
  }

  #read(then: () => void): void {
    const { world, user } = this;
    const read = world.history.beginRead({ session: user, user, level: this.#level });
    this.#request(
      read,
      ({ store }, context) => store.list({ ...favorites(user), level: this.#level, limit: 100 }, context),
      ({ items }) => Object.assign(read, shownOf(items, world.profile)),
      then,
    );
  }

  /** Sends a request through any gateway, records how it ends, and continues after a pause. */
  #request<T>(
    recorded: Operation,
    call: (gateway: Gateway, context: CallContext) => Observable<T>,
    onReply: (reply: T) => void,
    then: (isAcknowledged: boolean) => void,
  ): void {
    const { world } = this;
    const { random, history } = world;
    const end = (outcome: Operation['outcome']): void => {
      history.ended(recorded, outcome);
      world.count(`placing ${recorded.kind}: ${outcome}`);
      world.after(between(random, random.pick(PAUSES_MS)), () => world.isHarming && then(outcome === 'acknowledged'));
    };
    call(random.pick(world.clients), world.context(REQUEST_TIMEOUT_MS)).subscribe({
      next: (reply) => {
        onReply(reply);
        end('acknowledged');
      },
      error: ({ applied }: TriptychError) => end(applied === 'unknown' ? 'unknown' : 'refused'),
    });
  }
}
