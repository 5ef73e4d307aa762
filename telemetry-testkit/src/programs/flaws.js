(() => {
    const all = selector => [...document.querySelectorAll(selector)];
    const show = (flaw, element) => `${flaw}: ${element.tagName} ${element.textContent.trim().slice(0, 80)}`;

    const isCutOff = element => {
        const { left, right, width } = element.getBoundingClientRect();
        const isOutside = width > 0 && (left < -1 || right > innerWidth + 1);
        const scrolls = getComputedStyle(element).overflowX == "auto";
        return isOutside || (!scrolls && element.clientWidth > 0 && element.scrollWidth > element.clientWidth + 1);
    };

    // WCAG AA requires a contrast ratio of at least 4.5.
    const luminance = colour => {
        const [red, green, blue] = colour.match(/[\d.]+/g).map(part => part / 255)
            .map(part => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05;
    };
    const background = element => {
        const colour = element ? getComputedStyle(element).backgroundColor : "rgb(255, 255, 255)";
        return colour.endsWith(", 0)") ? background(element.parentElement) : colour;
    };
    const hasLowContrast = element => {
        const pair = [luminance(getComputedStyle(element).color), luminance(background(element))];
        return element.innerText && Math.max(...pair) / Math.min(...pair) < 4.5;
    };

    const name = element => (element.ariaLabel ?? element.textContent).trim();
    const linksByName = Map.groupBy(document.links, name);
    const isAmbiguous = link => name(link) == "" || linksByName.get(name(link)).some(other => other.href != link.href);

    const headings = all("h1, h2, h3, h4, h5, h6");
    const skipsLevel = (heading, index) => heading.tagName[1] > (headings[index - 1]?.tagName[1] ?? 0) * 1 + 1;

    return [
        ...all("body, body :not(svg *)").filter(isCutOff).map(element => show("cut off", element)),
        ...all("body :not(svg *)").filter(hasLowContrast).map(element => show("pale", element)),
        ...[...document.links].filter(isAmbiguous).map(link => show("several links have this name", link)),
        ...headings.filter(skipsLevel).map(heading => show("a heading above is missing", heading)),
        ...all("[role=img], [role=region], nav").filter(element => !element.ariaLabel).map(element => show("no name", element)),
    ];
})()
