// Calls every operation through the generated Kotlin client. The argument is the gateway's URL.
import org.openapitools.client.apis.*
import org.openapitools.client.models.*

fun main(args: Array<String>) {
    val url = args[0]
    val (alien, heat, ran) = listOf("alien-1979", "heat-1995", "ran-1985")

    val favorites = FavoritesApi(url)
    fun expectOrder(vararg films: String) = check(favorites.listFavorites("ann").items.map { it.filmId } == films.toList())
    favorites.addFavorite("ann", alien)
    favorites.addFavorite("ann", heat, addFavorite = AddFavorite(position = "first", device = "TV"))
    favorites.addFavorite("ann", ran, addFavorite = AddFavorite(position = mapOf("before" to alien)))
    expectOrder(heat, ran, alien)
    favorites.moveFavorite("ann", heat, MoveFavorite("last"))
    favorites.moveFavorite("ann", ran, MoveFavorite(mapOf("after" to alien)))
    expectOrder(alien, ran, heat)
    check(favorites.getFavorite("ann", heat, include = FavoritesApi.IncludeGetFavorite.film).film?.id == heat)
    check(favorites.listFavorites("ann", ids = listOf(alien, heat)).items.size == 2)
    favorites.removeFavorite("ann", ran)
    check(favorites.changeFavorites("ann", ChangeFavorites(add = listOf(ran), remove = listOf(heat))).results?.size == 2)

    val bookmarks = BookmarksApi(url)
    bookmarks.setBookmark("ann", alien, SetBookmark(60))
    check(bookmarks.getBookmark("ann", alien) == bookmarks.listBookmarks("ann").items.single())
    val ratings = RatingsApi(url)
    ratings.setRating("ann", alien, SetRating(4))
    check(ratings.getRating("ann", alien) == ratings.listRatings("ann").items.single())

    val wishlist = WishlistApi(url)
    wishlist.addWishlistEntry("ann", alien, wishlistEntryBody = WishlistEntryBody(position = "first"))
    wishlist.changeWishlistEntries("ann", ChangeWishlistEntries(add = listOf(WishlistNewEntry(heat))))
    wishlist.moveWishlistEntry("ann", heat, MoveItem(mapOf("before" to alien)))
    check(wishlist.getWishlistEntry("ann", heat).itemId == wishlist.listWishlistEntries("ann").items.first().itemId)

    val films = FilmsApi(url)
    check(films.listFilms().items.contains(films.getFilm(heat)))
    check(films.countFavorites(alien).count == 1)
    films.listGenres()
    films.getSimilarFilms(heat)
    PagesApi(url).getHome("ann")
    PagesApi(url).getContinueWatching("ann")
    HealthApi(url).run { listOf(getLiveness(), getReadiness(), getRegionHealth()) }
    check(PrivacyApi(url).exportUser("ann").favorites.size == 2)

    bookmarks.removeBookmark("ann", alien)
    ratings.removeRating("ann", alien)
    wishlist.removeWishlistEntry("ann", alien)
    check(favorites.changeFavorites("ann", ChangeFavorites(clear = true)).removed == 2)
    PrivacyApi(url).eraseUser("ann")
    System.exit(0)
}
