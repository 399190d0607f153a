export interface Favorite {
  readonly filmId: string;
  readonly addedAt: string;
  readonly addedFrom: { readonly zone: string | null; readonly device: string | null };
}

/** The database of peer-app.ts. */
export interface PeerFavorites {
  /** Resolves once two of the three servers have the favorite. A film that is already in the list is left unchanged. */
  add(user: string, favorite: Favorite, genre: string | null): Promise<void>;
  /** Returns the oldest favorites. */
  list(user: string, limit: number): Promise<Favorite[]>;
}
