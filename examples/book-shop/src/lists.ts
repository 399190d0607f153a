import { Injectable } from '@nestjs/common';
import {
  AS_SERVICE,
  clientOf,
  defineList,
  Id,
  ListsModule,
  type Principal,
  type SharedListPolicy,
} from '@triptych-queue/triptych/nest';
import { map } from 'rxjs';
import { z } from 'zod';

export class Wishes extends clientOf(defineList('wishes', { kind: 'set', indexed: true })) {}
export class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true })) {}
export class Members extends clientOf(defineList('members', { kind: 'set', shared: true })) {}

const Line = z.object({
  quantity: z.int().min(1).default(1),
  isGift: z.boolean().default(false),
  note: z.string().max(200).optional(),
});
export class Cart extends clientOf(
  defineList('cart', { kind: 'map', value: Line, shared: true, updatable: true, expireAfterMs: 30 * 86_400_000 }),
) {}

@Injectable()
export class MembersOnly implements SharedListPolicy {
  constructor(private readonly members: Members) {}

  mayAccess({ name }: Principal, _action: 'read' | 'write', family: string) {
    // An anonymous caller's name is not an id, so the lookup would fail.
    if (!Id.safeParse(name).success) return false;
    return this.members
      .lookup({ user: family, items: [name], level: 'QUORUM' }, AS_SERVICE)
      .pipe(map(({ found }) => found[0] !== null));
  }
}

/** A policy is not consulted for services. */
@Injectable()
export class ServicesOnly implements SharedListPolicy {
  mayAccess = () => false;
}

export const bookLists = ListsModule.forFeature(
  Wishes,
  { service: Shelf, policy: MembersOnly },
  { service: Cart, policy: MembersOnly },
  { service: Members, policy: ServicesOnly },
);
