# SPDX-License-Identifier: Apache-2.0
"""The page of `steellb web` as its user handles it."""
from lab.browser import Browser

ANNOUNCERS = "return [...document.querySelectorAll(`.chip[data-service='${arguments[0]}']`)].map(e => e.closest('.column').dataset.node)"


class Page(Browser):
    def show(self, web, view=""):
        """Loads the page, and waits for its first view."""
        self.open(f"{web.url}#/{view}")
        self.until(lambda: self.script("return performance.getEntriesByName('first-view').length") == 1, "the first view")

    def go(self, view):
        """Follows a link within the page."""
        self.script("location.hash = arguments[0]", "#/" + view)
        self.drawn()

    def drawn(self):
        self.script("return new Promise(done => setTimeout(() => requestAnimationFrame(() => requestAnimationFrame(done))))")

    def announcers(self, key):
        """The columns of the map that have the Service."""
        return self.script(ANNOUNCERS, key)

    def hops(self, tone):
        """The titles of the boxes in the traffic path whose worst incoming line has this tone."""
        return self.script("return [...document.querySelectorAll(`.box.${arguments[0]} b`)].map(e => e.textContent)", tone)

    def until_settled(self):
        """Waits in the overview until the speakers of the scene have reported everything."""
        self.until_text("8 healthy", ".totals")
        self.until_text("3 of 3 established", "[data-peer=tor-a]")
        self.until_text("Reason", "[data-peer=tor-b] thead")
        self.until(lambda: len(self.all(".column .badge.good")) == 3, "three ready nodes")

    def focused(self, name):
        """An attribute of the element that has the focus."""
        return self.script("return document.activeElement.getAttribute(arguments[0])", name)

    def paste(self, text):
        """Replaces the manifests in the form."""
        self.script("arguments[0].focus(); arguments[0].select()", self.find("textarea"))
        self.devtools("Input.insertText", text=text)

    def drop(self, path):
        """Drags a file or a folder onto the page."""
        data = {"items": [], "files": [str(path)], "dragOperationsMask": 1}
        for step in ("dragEnter", "dragOver", "drop"):
            self.devtools("Input.dispatchDragEvent", type=step, x=5, y=100, data=data)

    def what_if(self, text):
        """Returns the exit status."""
        self.paste(text)
        self.click("button.primary")
        return self.exit_status()

    def exit_status(self):
        self.drawn()
        return int(self.find(".result b", "Exit status").text.split()[2].rstrip("."))

    def overflow(self):
        """By how many pixels the page is wider than the window."""
        return self.script("return document.documentElement.scrollWidth - document.documentElement.clientWidth")
