/** The home page as a plain Nest controller over PostgreSQL. Like a gateway, it keeps the catalog in memory. */
import { Controller, Get, Param, type Type } from '@nestjs/common';
import pg from 'pg';
import { type Film, topRated } from '@app/films';
import { postgresOptions } from './postgres-favorites.js';

const [ROWS, COLUMNS] = [6, 25];
const LATEST = 'SELECT film_id FROM favorites WHERE user_id = $1 ORDER BY added_at DESC LIMIT 3';

export function homeController(port: number, films: readonly Film[]): Type {
  const pool = new pg.Pool({ ...postgresOptions(port), idleTimeoutMillis: 0 }).on('error', () => {});
  const byId = new Map(films.map((film) => [film.id, film]));
  const byGenre = Map.groupBy(films, ({ genre }) => genre);
  const top = { id: 'top-rated', title: 'Top rated', films: topRated(films) };
  const genres = [...byGenre]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([title, films]) => ({ id: `genre.${title}`, title, films }));

  function because({ id, title, genre, director }: Film): typeof top {
    const others = byGenre.get(genre)!.filter((film) => film.id !== id);
    others.sort((a, b) => Number(b.director === director) - Number(a.director === director));
    return { id: `because.${id}`, title: `Because you added ${title}`, films: others };
  }

  async function lookUp(table: string, columns: string, values: unknown[]): Promise<Map<string, object>> {
    const text = `SELECT ${columns} FROM ${table} WHERE user_id = $1 AND film_id = ANY($2)`;
    const { rows } = await pool.query({ name: table, text, values });
    return new Map(rows.map(({ film_id: film, ...fields }) => [film, fields]));
  }

  @Controller('v1/users/:user/home')
  class HomeController {
    @Get()
    async home(@Param('user') user: string): Promise<object> {
      const latest = await pool.query({ name: 'latest', text: LATEST, values: [user] });
      const rows = [top, ...latest.rows.map(({ film_id: film }) => because(byId.get(film)!)), ...genres]
        .slice(0, ROWS)
        .map((row) => ({ ...row, films: row.films.slice(0, COLUMNS) }));
      const values = [user, [...new Set(rows.flatMap((row) => row.films.map(({ id }) => id)))]];
      const [favorites, bookmarks, ratings] = await Promise.all([
        lookUp('favorites', 'film_id', values),
        lookUp('bookmarks', 'film_id, seconds AS "secondsWatched", at', values),
        lookUp('ratings', 'film_id, stars, at', values),
      ]);
      const cellOf = (film: Film): object => ({
        filmId: film.id,
        film,
        bookmark: bookmarks.get(film.id) ?? null,
        rating: ratings.get(film.id) ?? null,
        isFavorite: favorites.has(film.id),
        degraded: [],
      });
      return {
        rows: rows.map((row) => ({ id: row.id, title: row.title, degraded: false, cells: row.films.map(cellOf) })),
        degraded: [],
      };
    }
  }
  return HomeController;
}
