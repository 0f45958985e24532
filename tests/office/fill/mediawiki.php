<?php
// SPDX-License-Identifier: Apache-2.0
// Fills MediaWiki through its own classes. Writes, for each file, the pages to which it ties that file: the page that
// describes the file, and each tender that links to it.
require_once '/usr/share/mediawiki/maintenance/Maintenance.php';

use MediaWiki\MediaWikiServices;

class FillOffice extends Maintenance {
    private $truth = [];

    private function upload($name, $user) {
        file_put_contents('/tmp/upload', "%PDF-1.4\n" . random_bytes(mt_rand(500, 3000)));
        $file = MediaWikiServices::getInstance()->getRepoGroup()->getLocalRepo()->newFile($name);
        $status = $file->upload('/tmp/upload', "Mengunggah $name", 'Berkas tender', 0, false, false, $user);
        if (!$status->isGood()) {
            $this->fatalError((string)$status);
        }
        DeferredUpdates::doUpdates();
        $this->truth[$file->getRel()] = ['page/' . $file->getTitle()->getArticleID(Title::READ_LATEST)];
        return $file;
    }

    public function execute() {
        mt_srand(1);
        $works = ['Pembangunan jembatan', 'Rehabilitasi sekolah', 'Pengadaan obat', 'Peningkatan jalan'];
        $users = array_map([User::class, 'createNew'], ['Siti Aminah', 'Budi Santoso', 'Dewi Lestari']);
        for ($n = 1; $n <= 24; $n++) {
            $user = $users[$n % 3];
            $files = [];
            for ($i = mt_rand(0, 3); $i > 0; $i--) {
                $files[] = $this->upload("Dokumen Penawaran $n-$i.pdf", $user);
            }
            if ($files && $n % 4 == 0) {  // a new version moves the old one into an archive
                $this->upload($files[0]->getName(), $user);
            }
            $text = "Tender nomor $n." . implode(array_map(fn($file) => " [[File:{$file->getName()}]]", $files));
            $title = Title::newFromText("{$works[$n % 4]} desa $n");
            $page = MediaWikiServices::getInstance()->getWikiPageFactory()->newFromTitle($title);
            $page->doUserEditContent(new WikitextContent($text), $user, 'Tender baru');
            DeferredUpdates::doUpdates();
            foreach ($files as $file) {
                $this->truth[$file->getRel()][] = 'page/' . $page->getId();
                foreach ($file->getHistory() as $old) {
                    $this->truth[$old->getRel()] = $this->truth[$file->getRel()];
                }
            }
        }
        file_put_contents('/media/truth.json', json_encode($this->truth));
    }
}

$maintClass = FillOffice::class;
require_once RUN_MAINTENANCE_IF_MAIN;
