/** So many lists have disappeared that the source has probably lost them. */
export class ListsGone extends Error {
  /** @param before the most that were there */
  constructor(left: number, before: number, place: string) {
    super(
      `${left} of ${before} lists are left in ${place}. Copying goes on when they are back. If this is intended, start this command again: what it has copied stays in the new store`,
    );
  }
}
