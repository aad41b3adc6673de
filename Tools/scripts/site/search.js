// Rewrites each query before the theme's search gets it, and reorders the results. The theme has no options for these rules.

// The search reads a leading hyphen as "without this word", so a flag such as `--once-per` would find nothing.
// This turns it into `+once +per`, which requires both words.
const requireWords = (flag) => flag.split("-").filter(Boolean).map((word) => `+${word}`).join(" ");

// These words must not decide a result. The search takes every word as a prefix, so "a" would even find "anti-affinity".
const stopWords = new Set(`a am an and any are as at be by can could did do does for from has have how i if in into is it its me my
    no not of on or our should so that the their there this to was we what when where which who why will with would you your`.split(/\s+/));

function rewriteQuery(query) {
    const words = query.replace(/(--|\w+-)[\w-]+/g, requireWords).split(/[\s?]+/).filter(Boolean);
    const keywords = words.filter((word) => !stopWords.has(word.toLowerCase()));
    // A query without a keyword can be the beginning of one, as "do" is of "docker".
    return (keywords.length > 0 ? keywords : words).join(" ");
}

const withoutTags = (html) => html.replace(/<[^>]*>/g, "");

/** The words of a query or a title, in lower case and in the singular. */
const wordsOf = (text) => (withoutTags(text).toLowerCase().match(/\w+/g) ?? []).map((word) => word.replace(/s$/, ""));

/** The factor by which the score of a section changes. */
function weight(section, query) {
    const keywords = wordsOf(query);
    const title = wordsOf(section.title);
    const isCommand = section.location.startsWith("reference/commands.html#");
    // Without "leasehold", a single word such as "partitions" more likely means the topic than the command.
    const isNamedCommand = isCommand && keywords.length > 1 && keywords.join(" ").replace(/^leasehold /, "") === title.join(" ");
    if (isNamedCommand) return 1e9;
    // The text that has a flag of several words counts for more than a title that has only its words.
    const flag = query.match(/\+\w+/g)?.map((word) => word.slice(1)).join("-");
    if (flag?.includes("-") && withoutTags(section.text).includes(flag)) return 1e4;
    // Each keyword is a prefix, and rare words score most, so "run" would rank "runtime" above "run", and "time" would find "timeout".
    return keywords.some((word) => title.includes(word)) ? 1 : 0.2;
}

/** Sorts the pages of a result, each of which is a list of its sections, in place. */
function reorder(pages, query) {
    for (const sections of pages) {
        for (const section of sections) section.score *= weight(section, query);
        sections.sort((a, b) => b.score - a.score);
    }
    pages.sort((a, b) => b[0].score - a[0].score);
}

// theme/main.html loads this file before the theme starts its worker, so this listener sees each result before the theme does.
window.Worker = class extends Worker {
    /** The queries in flight. The worker answers them in FIFO order. */
    #queries = [];

    constructor(...parameters) {
        super(...parameters);
        this.addEventListener("message", ({data: message}) => {
            if (message.data?.items) reorder(message.data.items, this.#queries.shift());
        });
    }

    postMessage(message, ...rest) {
        if (typeof message?.data === "string") {
            message = {...message, data: rewriteQuery(message.data)};
            this.#queries.push(message.data);
        }
        super.postMessage(message, ...rest);
    }
};
