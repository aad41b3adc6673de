// Rewrites each query before the theme's search gets it. The theme has no options for these rules.

// The search reads a leading hyphen as "without this word", so a flag such as `--once-per` would find nothing.
// This turns it into `+once +per`, which requires both words.
const requireWords = (flag) => flag.split("-").filter(Boolean).map((word) => `+${word}`).join(" ");

// The index omits these words, but the search takes every word as a prefix, so "a" would find "anti-affinity".
const stopWords = new Set(`a am an and any are as at be by can could did do does for from has have how i if in into is it its me my
    no not of on or our should so that the their there this to was we what when where which who why will with would you your`.split(/\s+/));

function rewriteQuery(query) {
    const words = query.replace(/(--|\w+-)[\w-]+/g, requireWords).split(/[\s?]+/).filter(Boolean);
    const keywords = words.filter((word) => !stopWords.has(word.toLowerCase()));
    // A query without a keyword can be the beginning of one, as "do" is of "docker".
    return (keywords.length > 0 ? keywords : words).join(" ");
}

const sendToWorker = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...rest) {
    if (typeof message?.data === "string") {
        message = {...message, data: rewriteQuery(message.data)};
    }
    return sendToWorker.call(this, message, ...rest);
};
