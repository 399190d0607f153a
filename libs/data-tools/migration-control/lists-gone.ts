/** Thrown when so many lists have disappeared from a source that the likely cause is data loss, not removals by users. */
export class ListsGone extends Error {
  /** @param peak the highest number of lists that the source has had */
  constructor(left: number, peak: number, place: string) {
    super(
      `only ${left} of ${peak} lists remain in ${place}. Copying resumes when they return. If you removed them on purpose, restart this command; lists that were already copied stay in the new store`,
    );
  }
}
