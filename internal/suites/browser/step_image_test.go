package browser

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"image/png"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// saveImage uses the Save menu, and returns the contents of the downloaded file.
func saveImage(t *testing.T, ctx context.Context, format string) []byte {
	t.Helper()
	do(t, ctx, evaluate(`window.saved = "";
		play.showTools(true);
		URL.createObjectURL = (blob) => {
			const reader = new FileReader();
			reader.onload = () => { window.saved = reader.result.split(",")[1]; };
			reader.readAsDataURL(blob);
			return "data:,";
		}`),
		chromedp.Click(chromedp.CSS("#save summary")),
		chromedp.Click(chromedp.CSS(`[data-save="`+format+`"]`)),
		poll(`window.saved !== ""`))
	return ask[struct{ File []byte }](t, ctx, `({File: window.saved})`).File
}

// textsIn returns all the text in an exported image, and the bold text, which is the servers' names
// followed by their entries' terms.
func textsIn(t *testing.T, svg []byte) (all, bold []string) {
	t.Helper()
	var image struct {
		Texts []struct {
			Text   string `xml:",chardata"`
			Weight string `xml:"font-weight,attr"`
		} `xml:"g>text"`
	}
	if err := xml.Unmarshal(svg, &image); err != nil {
		t.Fatal(err)
	}
	for _, text := range image.Texts {
		all = append(all, text.Text)
		if text.Weight != "" {
			bold = append(bold, text.Text)
		}
	}
	return all, bold
}

// The expected terms are those in Figures 7 (the leader, e and f) and 8(c) of the Raft paper.
func TestStepModeSavesFigures(t *testing.T) {
	for link, want := range map[string]string{
		"figure-7/4":  "S1 1 1 1 4 4 5 5 6 6 6 S2 1 1 1 4 4 4 4 S3 1 1 1 2 2 2 3 3 3 3 3",
		"figure-8/42": "S1 1 2 4 S2 1 2 S3 1 2 S4 1 S5 1 3",
	} {
		ctx, complaints := openSteps(t, link)
		if _, bold := textsIn(t, saveImage(t, ctx, "svg")); strings.Join(bold, " ") != want {
			t.Errorf("%s: got the logs %v, want %s", link, bold, want)
		}
		image := saveImage(t, ctx, "png")
		if _, err := png.Decode(bytes.NewReader(image)); err != nil {
			t.Errorf("%s: %v", link, err)
		}
		keep(t, ctx, "saved-"+strings.ReplaceAll(link, "/", "-"), func(context.Context, *chromedp.Target) ([]byte, error) {
			return image, nil
		})
		if all := complaints(); len(all) > 0 {
			t.Error(all)
		}
	}
}

func TestStepImagesContainEveryIndex(t *testing.T) {
	ctx, _ := openSteps(t, "figure-8")
	do(t, ctx, evaluate(`play.call("step.catalogue").then(async ({ examples }) => {
		const long = { name: "long", protocol: "raft", text: "cluster n=3\nlog server=1 term=1 entries=(" + Array(40).fill(1) + ")" };
		const images = [];
		for (const { name, protocol, text } of [...examples, long]) {
			const { view } = await play.call("step", { protocol, trace: text, at: -1 });
			const last = Math.max(...play.stepScene(view).servers.map((s) => s.last || 0));
			images.push({ Name: name, Last: last, SVG: play.stepPicture(view).text });
		}
		window.images = images;
	})`), poll(`Boolean(window.images)`))
	type image struct {
		Name, SVG string
		Last      int
	}
	for _, image := range ask[[]image](t, ctx, `window.images`) {
		texts, _ := textsIn(t, []byte(image.SVG))
		if !slices.Contains(texts, "S1") || strings.Contains(image.SVG, "NaN") {
			t.Errorf("%s: the image is incomplete: %v", image.Name, texts)
		}
		for index := 1; index <= image.Last; index++ {
			if texts[index] != fmt.Sprint(index) {
				t.Fatalf("%s: index %d is missing from %v", image.Name, index, texts)
			}
		}
	}
}
