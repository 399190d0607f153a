"""Calls every operation through the generated Python client. The argument is the gateway's URL."""
import importlib
import sys

from triptych_api import Client, models as m

client = Client(sys.argv[1], raise_on_unexpected_status=True)
alien, heat, ran = "alien-1979", "heat-1995", "ran-1985"


def call(operation, *args, **options):
    response = importlib.import_module(f"triptych_api.api.{operation}").sync_detailed(*args, client=client, **options)
    assert response.status_code < 300, (operation, response.content)
    return response.parsed


def order():
    return [item.film_id for item in call("favorites.list_favorites", "ann").items]


call("favorites.add_favorite", "ann", alien)
call("favorites.add_favorite", "ann", heat, body=m.AddFavorite(position=m.AddFavoritePositionType0.FIRST, device="TV"))
call("favorites.add_favorite", "ann", ran, body=m.AddFavorite(position=m.AddFavoritePositionType2(before=alien)))
assert order() == [heat, ran, alien]
call("favorites.move_favorite", "ann", heat, body=m.MoveFavorite(m.MoveFavoritePositionType1.LAST))
call("favorites.move_favorite", "ann", ran, body=m.MoveFavorite(m.MoveFavoritePositionType3(after=alien)))
assert order() == [alien, ran, heat]
assert call("favorites.get_favorite", "ann", heat, include=m.GetFavoriteInclude.FILM).film.id == heat
call("favorites.remove_favorite", "ann", ran)
assert len(call("favorites.change_favorites", "ann", body=m.ChangeFavorites(add=[ran], remove=[heat])).results) == 2

for name, body in [("bookmark", m.SetBookmark(60)), ("rating", m.SetRating(4))]:
    call(f"{name}s.set_{name}", "ann", alien, body=body)
    assert call(f"{name}s.list_{name}s", "ann").items == [call(f"{name}s.get_{name}", "ann", alien)]

call("wishlist.add_wishlist_entry", "ann", alien)
call("wishlist.change_wishlist_entries", "ann", body=m.ChangeWishlistEntries(add=[m.WishlistNewEntry(heat)]))
call("wishlist.move_wishlist_entry", "ann", heat, body=m.MoveItem(m.MoveItemPositionType2(before=alien)))
assert call("wishlist.list_wishlist_entries", "ann").items[0] == call("wishlist.get_wishlist_entry", "ann", heat)

assert call("films.get_film", heat) in call("films.list_films").items
assert call("films.count_favorites", alien).count == 1
call("films.list_genres")
call("films.get_similar_films", heat)
call("pages.get_home", "ann")
call("pages.get_continue_watching", "ann")
for check in ["liveness", "readiness", "region_health"]:
    call(f"health.get_{check}")
assert len(call("privacy.export_user", "ann").favorites) == 2

for operation in ["bookmarks.remove_bookmark", "ratings.remove_rating", "wishlist.remove_wishlist_entry"]:
    call(operation, "ann", alien)
assert call("favorites.change_favorites", "ann", body=m.ChangeFavorites(clear=True)).removed == 2
call("privacy.erase_user", "ann")
