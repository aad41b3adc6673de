// The theme's search reads a leading hyphen as "without this word", so a flag such as `--once-per` would find nothing.
// This turns it into `+once +per`, which requires both words. The theme has no option for that.
const requireWords = (flag) => flag.split("-").filter(Boolean).map((word) => `+${word}`).join(" ");
const sendToWorker = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...rest) {
    if (typeof message?.data === "string") {
        message = {...message, data: message.data.replace(/(--|\w+-)[\w-]+/g, requireWords)};
    }
    return sendToWorker.call(this, message, ...rest);
};
