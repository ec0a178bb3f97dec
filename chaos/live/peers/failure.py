"""The one error of this package."""


class Failure(Exception):
    """The run cannot go on and gives no figure; the text is for the user."""
